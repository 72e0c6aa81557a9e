# The namespace of the sample. To use another one, list this folder in your own kustomization and set `namespace:` there
# (docs/guides/install.md).
apiVersion: v1
kind: Namespace
metadata:
  name: trade
  annotations:
    # Flux and Argo CD keep the namespace and its keys if this file is removed from Git.
    kustomize.toolkit.fluxcd.io/prune: disabled
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
  labels:
    # This label makes the API server refuse to delete the namespace, which holds all keys and ledgers (docs/guides/install.md).
    althing.dev/keep: "true"
    # Althing's pods meet the strictest Pod Security level.
    pod-security.kubernetes.io/enforce: restricted
    pod-security.kubernetes.io/warn: restricted
