# Three groups of the same four sealers. The first two differ in the heartbeat only, and the third needs a token.
apiVersion: althing.dev/v1alpha1
kind: Consortium
metadata: { name: conformance, namespace: conformance }
spec:
  chainId: 20260
  cryptography: Standard
  registrar:
    managed: { validity: 87600h }
---
apiVersion: althing.dev/v1alpha1
kind: Agency
metadata: { name: agency, namespace: conformance }
spec: { consortium: conformance, approval: Manifest }
---
apiVersion: althing.dev/v1alpha1
kind: Node
metadata: { name: node-0, namespace: conformance }
spec: { agency: agency }
---
apiVersion: althing.dev/v1alpha1
kind: Node
metadata: { name: node-1, namespace: conformance }
spec: { agency: agency }
---
apiVersion: althing.dev/v1alpha1
kind: Node
metadata: { name: node-2, namespace: conformance }
spec: { agency: agency }
---
apiVersion: althing.dev/v1alpha1
kind: Node
metadata: { name: node-3, namespace: conformance }
spec: { agency: agency }
---
apiVersion: althing.dev/v1alpha1
kind: Group
metadata: { name: heartbeat, namespace: conformance }
spec:
  consortium: conformance
  groupId: 1
  genesis:
    timestamp: "2026-01-01T00:00:00Z"
    sealers: [node-0, node-1, node-2, node-3]
    consensus: { heartbeat: 2s }
    committee:
      seats: [{ agency: agency, weight: 1 }]
      threshold: 50
    predeploys: [Multicall3, Create2]
---
apiVersion: althing.dev/v1alpha1
kind: Group
metadata: { name: silent, namespace: conformance }
spec:
  consortium: conformance
  groupId: 2
  genesis:
    timestamp: "2026-01-01T00:00:00Z"
    sealers: [node-0, node-1, node-2, node-3]
    committee:
      seats: [{ agency: agency, weight: 1 }]
      threshold: 50
    predeploys: [Multicall3, Create2]
---
apiVersion: althing.dev/v1alpha1
kind: Group
metadata: { name: closed, namespace: conformance }
spec:
  consortium: conformance
  groupId: 3
  genesis:
    timestamp: "2026-01-01T00:00:00Z"
    sealers: [node-0, node-1, node-2, node-3]
    committee:
      seats: [{ agency: agency, weight: 1 }]
      threshold: 50
    permissions: { read: [agency/agency], send: [everybody], deploy: [everybody] }
