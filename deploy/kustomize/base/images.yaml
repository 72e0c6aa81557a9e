# An `images:` entry of an overlay also reaches the images that the operator gives to nodes and agents.
images:
  - path: spec/template/spec/containers[]/env[]/value
    kind: Deployment
