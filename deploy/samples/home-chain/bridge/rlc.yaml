# A bridge for RLC from a local anvil. It has a folder of its own, so that the chain starts without anvil. docs/add-ons/home-chain.md adds it.
apiVersion: v1
kind: Secret
metadata:
  name: rlc-endpoints
  namespace: home-chain
  labels:
    althing.dev/secret-of: bridge.rlc
stringData:
  # One URL on each line. For a public chain give three, of different providers: agents and commands believe their majority.
  urls: |
    http://127.0.0.1:8595
---
apiVersion: althing.dev/v1alpha1
kind: Bridge
metadata:
  name: rlc
  namespace: home-chain
spec:
  group: home-chain
  foreign:
    chainId: 31337
    endpointsSecretName: rlc-endpoints
    # Enough for anvil. For a public chain remove this, so that a deposit waits until its block is finalized.
    finality:
      depth: 2
  token:
    address: "0x5FbDB2315678afecb367f032d93F642f64180aa3"
  # Each signer also needs an `owner`: the account of a key that stays offline.
  signers:
    - agency: agency-a
    - agency: agency-b
    - agency: agency-c
    - agency: agency-d
    - agency: agency-e
  threshold: 3
  # RLC has nine decimals: these are 1, 1,000 and 10,000 RLC.
  limits:
    minimum: "1000000000"
    maximum: "1000000000000"
    daily: "10000000000000"
  # The accounts that may receive deposits. Everybody may withdraw.
  allowList:
    - "0x70997970C51812dc3A010C7d01b50e0d17dc79C8"
