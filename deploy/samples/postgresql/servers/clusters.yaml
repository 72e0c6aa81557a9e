# A PostgreSQL cluster for each node. This needs CloudNativePG 1.28 or later, and is in a folder of its own because `althing up` cannot run it.
apiVersion: postgresql.cnpg.io/v1
kind: Cluster
metadata:
  name: node-0-store
  namespace: postgresql
spec:
  instances: 3
  inheritedMetadata:
    labels:
      # The Secret with the password gets this label, which lets the Node use it.
      althing.dev/secret-of: node.node-0
  postgresql:
    # A lost commit may be a lost vote. So each waits for a standby, and only a standby that has all of them is promoted.
    synchronous:
      method: any
      number: 1
      dataDurability: required
      failoverQuorum: true
  affinity:
    # One machine must not take two instances with it.
    podAntiAffinityType: required
  storage:
    size: 20Gi
---
apiVersion: postgresql.cnpg.io/v1
kind: Cluster
metadata:
  name: node-1-store
  namespace: postgresql
spec:
  instances: 3
  inheritedMetadata:
    labels:
      # The Secret with the password gets this label, which lets the Node use it.
      althing.dev/secret-of: node.node-1
  postgresql:
    # A lost commit may be a lost vote. So each waits for a standby, and only a standby that has all of them is promoted.
    synchronous:
      method: any
      number: 1
      dataDurability: required
      failoverQuorum: true
  affinity:
    # One machine must not take two instances with it.
    podAntiAffinityType: required
  storage:
    size: 20Gi
