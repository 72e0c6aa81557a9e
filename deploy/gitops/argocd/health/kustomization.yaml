# The health checks, as keys of Argo CD's own ConfigMap. Server-side apply adds them and leaves its other keys alone:
#
#   kubectl apply --server-side -k deploy/gitops/argocd/health
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: argocd
configMapGenerator:
  - name: argocd-cm
    files:
      - resource.customizations.health.althing.dev_Agency=health.lua
      - resource.customizations.health.althing.dev_Bridge=health.lua
      - resource.customizations.health.althing.dev_Consortium=health.lua
      - resource.customizations.health.althing.dev_Group=health.lua
      - resource.customizations.health.althing.dev_Node=health.lua
generatorOptions:
  disableNameSuffixHash: true
  labels:
    app.kubernetes.io/part-of: argocd
