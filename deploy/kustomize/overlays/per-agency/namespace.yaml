apiVersion: v1
kind: Namespace
metadata:
  name: agency-a
  annotations:
    # Removing this file from Git keeps the namespace, and the keys in it.
    kustomize.toolkit.fluxcd.io/prune: disabled
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
  labels:
    # The agency's keys and ledgers are here: the API server asks before they go (docs/guides/install.md).
    althing.dev/keep: "true"
    pod-security.kubernetes.io/enforce: restricted
    pod-security.kubernetes.io/warn: restricted
