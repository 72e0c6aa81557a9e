# Althing and the sample consortium from Git, by Flux 2.5 or newer.
#
#   kubectl apply -f deploy/gitops/flux
#
# `wait` waits for everything that was applied, all kinds included: they have the conditions Ready, Reconciling and Stalled
# and tell the generation they speak of, which is all Flux asks for.
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata:
  name: althing-crds
  namespace: flux-system
spec:
  sourceRef: {kind: GitRepository, name: althing}
  path: ./crds/manifests
  interval: 10m
  timeout: 2m
  # A definition takes every object of its kind with it.
  prune: false
  wait: true
---
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata:
  name: althing-policies
  namespace: flux-system
spec:
  sourceRef: {kind: GitRepository, name: althing}
  # What the API server refuses to delete until a person allows it.
  path: ./crds/policies
  interval: 10m
  timeout: 2m
  prune: false
  wait: true
---
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata:
  name: althing-operator
  namespace: flux-system
spec:
  dependsOn: [{name: althing-crds}, {name: althing-policies}]
  sourceRef: {kind: GitRepository, name: althing}
  # Of an agency in a namespace of its own: a copy of deploy/kustomize/overlays/per-agency.
  path: ./deploy/kustomize/overlays/hosted
  interval: 10m
  timeout: 3m
  prune: true
  wait: true
  images:
    - {name: localhost/althing/operator, newName: registry.example.com/althing/operator, newTag: 0.1.0}
    - {name: localhost/althing/node, newName: registry.example.com/althing/node, newTag: 0.1.0}
    - {name: localhost/althing/bridge, newName: registry.example.com/althing/bridge, newTag: 0.1.0}
    - {name: localhost/althing/console, newName: registry.example.com/althing/console, newTag: 0.1.0}
---
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata:
  name: four-agencies
  namespace: flux-system
spec:
  dependsOn: [{name: althing-operator}]
  sourceRef: {kind: GitRepository, name: althing}
  path: ./deploy/samples/four-agencies
  interval: 5m
  retryInterval: 30s
  timeout: 5m
  # Keys and ledgers stay when a manifest is pruned. The API server refuses to prune an object that is in use: the Kustomization
  # then turns not ready, and says how to allow the deletion.
  prune: true
  wait: true
  # Without these, Flux reports such faults only after its timeout.
  healthCheckExprs:
    - apiVersion: althing.dev/v1alpha1
      kind: Consortium
      current: status.conditions.exists(c, c.type == 'Ready' && c.status == 'True')
      failed: status.conditions.exists(c, (c.type == 'Stalled' && c.status == 'True') || (c.type == 'KeysBackedUp' && c.status == 'False'))
    - apiVersion: althing.dev/v1alpha1
      kind: Group
      current: status.conditions.exists(c, c.type == 'Ready' && c.status == 'True') && !status.conditions.exists(c, c.type == 'Reconciling' && c.status == 'True')
      failed: >-
        status.conditions.exists(c, c.status == 'True' && (c.type == 'Stalled' || c.reason in ['Forked', 'ConsensusStalled']
        || (c.reason == 'NoQuorum' && status.conditions.exists(r, r.type == 'QuorumAtRisk' && r.status == 'True'))))
    - apiVersion: althing.dev/v1alpha1
      kind: Node
      current: status.conditions.exists(c, c.type == 'Ready' && c.status == 'True')
      failed: >-
        status.conditions.exists(c, c.status == 'True' && (c.type == 'Stalled'
        || c.reason in ['ContainerCrashes', 'Fenced', 'Halted', 'ImageCannotBePulled', 'RestoreFailed', 'StoreRefused', 'UpgradeStopped']))
        || status.conditions.exists(c, c.type == 'LedgersBackedUp' && c.status == 'False')
  # Never true: Flux would delete what the API server refuses to change, and make it again.
  force: false
  # Deleting this Kustomization leaves the consortium alone.
  deletionPolicy: Orphan
