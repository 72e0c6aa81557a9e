# Althing and the sample consortium from Git, by Argo CD 3.4 or newer. Put your repository for repoURL.
#
#   kubectl apply --server-side -k deploy/gitops/argocd/health
#   kubectl apply -f deploy/gitops/argocd/applications.yaml
#
# Do not skip the first command: without those health checks, Argo CD shows Althing's objects as healthy whatever their state.
#
# Each Application needs those above it, and its sync is retried until they are there. With `refresh: true`, a retry takes the
# newest commit, so a correction does not wait for the retries of a refused commit.
# With `Delete=false`, deleting an Application leaves its objects in place, even if the deletion cascades.
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata:
  name: althing-crds
  namespace: argocd
  annotations:
    argocd.argoproj.io/compare-options: ServerSideDiff=true
spec:
  project: default
  source:
    repoURL: https://git.example.com/consortium/althing.git
    targetRevision: main
    path: crds/manifests
  destination:
    server: https://kubernetes.default.svc
  syncPolicy:
    automated:
      # A definition takes every object of its kind with it.
      prune: false
      selfHeal: true
    syncOptions: [ServerSideApply=true, Delete=false]
    retry:
      limit: 20
      refresh: true
      backoff: {duration: 5s, factor: 2, maxDuration: 1m}
---
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata:
  name: althing-policies
  namespace: argocd
  annotations:
    argocd.argoproj.io/compare-options: ServerSideDiff=true
spec:
  project: default
  source:
    repoURL: https://git.example.com/consortium/althing.git
    targetRevision: main
    path: crds/policies
  destination:
    server: https://kubernetes.default.svc
  syncPolicy:
    automated:
      # They guard what cannot be made again.
      prune: false
      selfHeal: true
    syncOptions: [ServerSideApply=true, Delete=false]
    retry:
      limit: 20
      refresh: true
      backoff: {duration: 5s, factor: 2, maxDuration: 1m}
---
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata:
  name: althing-operator
  namespace: argocd
  annotations:
    argocd.argoproj.io/compare-options: ServerSideDiff=true
spec:
  project: default
  source:
    repoURL: https://git.example.com/consortium/althing.git
    targetRevision: main
    # Of an agency in a namespace of its own: a copy of deploy/kustomize/overlays/per-agency. By Helm: path charts/althing,
    # with watch.allNamespaces=true for the whole cluster.
    path: deploy/kustomize/overlays/hosted
    kustomize:
      images:
        - localhost/althing/operator=registry.example.com/althing/operator:0.1.0
        - localhost/althing/node=registry.example.com/althing/node:0.1.0
        - localhost/althing/bridge=registry.example.com/althing/bridge:0.1.0
        - localhost/althing/console=registry.example.com/althing/console:0.1.0
  destination:
    server: https://kubernetes.default.svc
    namespace: althing-system
  syncPolicy:
    automated: {prune: true, selfHeal: true}
    syncOptions: [ServerSideApply=true, Delete=false]
    retry:
      limit: 20
      refresh: true
      backoff: {duration: 5s, factor: 2, maxDuration: 1m}
---
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata:
  name: four-agencies
  namespace: argocd
  annotations:
    # Compares with what the API server would make of the manifests: its defaults are no difference.
    argocd.argoproj.io/compare-options: ServerSideDiff=true
spec:
  project: default
  source:
    repoURL: https://git.example.com/consortium/althing.git
    targetRevision: main
    path: deploy/samples/four-agencies
  destination:
    server: https://kubernetes.default.svc
    namespace: trade
  syncPolicy:
    automated:
      # Keys and ledgers stay when a manifest is pruned. The API server refuses to prune an object that is in use: the sync then
      # fails, and says how to allow the deletion.
      prune: true
      selfHeal: true
      allowEmpty: false
    # Do not add PruneLast=true. It waits until every object is healthy, so one stopped node would hold back all later commits.
    syncOptions:
      - ServerSideApply=true
      - Delete=false
      # The kinds may come with the Application above.
      - SkipDryRunOnMissingResource=true
    retry:
      limit: 20
      refresh: true
      backoff: {duration: 5s, factor: 2, maxDuration: 1m}
