# One sealer and no pause between blocks: the tests make tens of thousands, one after the other. No heartbeat: they count blocks.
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
kind: Group
metadata: { name: contracts, namespace: conformance }
spec:
  consortium: conformance
  groupId: 1
  genesis:
    timestamp: "2026-01-01T00:00:00Z"
    sealers: [node-0]
    committee:
      seats: [{ agency: agency, weight: 1 }]
      threshold: 50
  local:
    settings:
      consensus.min_block_generation_time: "0"
