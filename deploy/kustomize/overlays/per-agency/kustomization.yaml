# An operator for one agency: it runs in agency-a-operator, and has a Role in agency-a. Copy this folder, and replace agency-a in
# all of its files by the namespace of your ledgers:
#
#   kubectl apply --server-side -f crds/manifests -f crds/policies   # once for the cluster, by who may
#   kubectl apply -k deploy/kustomize/overlays/per-agency
#
# There is no public registry. Push both images to yours and say where they are:
#
#   images:
#     - {name: localhost/althing/operator, newName: registry.example.com/althing/operator}
#     - {name: localhost/althing/node, newName: registry.example.com/althing/node}
#     - {name: localhost/althing/bridge, newName: registry.example.com/althing/bridge}
#     - {name: localhost/althing/console, newName: registry.example.com/althing/console}
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  # Leave these out where namespaces are made by somebody else.
  - namespace.yaml
  - operator-namespace.yaml
  - ../../base
  - role.yaml
  # To let the operator read the machines, add this file and set ALTHING_WATCH_MACHINES below to "true".
  # - machines.yaml
# `namespace:` would move the Role as well.
transformers:
  - |
    apiVersion: builtin
    kind: NamespaceTransformer
    metadata: {name: operator, namespace: agency-a-operator}
    unsetOnly: true
    setRoleBindingSubjects: allServiceAccounts
patches:
  - target:
      kind: Deployment
      name: althing-operator
    patch: |
      - {op: test, path: /spec/template/spec/containers/0/env/2/name, value: ALTHING_WATCH_NAMESPACES}
      - {op: replace, path: /spec/template/spec/containers/0/env/2/value, value: agency-a}
      - {op: test, path: /spec/template/spec/containers/0/env/3/name, value: ALTHING_WATCH_MACHINES}
      - {op: replace, path: /spec/template/spec/containers/0/env/3/value, value: "false"}
