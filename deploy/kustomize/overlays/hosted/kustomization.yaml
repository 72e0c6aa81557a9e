# One operator for all namespaces, in a namespace of its own.
#
#   kubectl apply --server-side -f crds/manifests -f crds/policies
#   kubectl apply -k deploy/kustomize/overlays/hosted
#
# There is no public registry. Push both images to yours and say where they are, in a kustomization that names this folder:
#
#   resources: [<path to this folder>]
#   images:
#     - {name: localhost/althing/operator, newName: registry.example.com/althing/operator}
#     - {name: localhost/althing/node, newName: registry.example.com/althing/node}
#     - {name: localhost/althing/bridge, newName: registry.example.com/althing/bridge}
#     - {name: localhost/althing/console, newName: registry.example.com/althing/console}
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: althing-system
resources:
  - namespace.yaml
  - ../../base
  - cluster-role.yaml
