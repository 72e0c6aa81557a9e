# An `images:` entry of an overlay also reaches the images that the operator gives to nodes, agents and consoles.
images:
  - path: spec/template/spec/containers[]/env[]/value
    kind: Deployment
