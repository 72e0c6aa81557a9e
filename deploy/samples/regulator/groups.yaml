apiVersion: althing.dev/v1alpha1
kind: Group
metadata:
  name: payments
  namespace: banks
spec:
  consortium: banks
  groupId: 1
  genesis:
    timestamp: "2026-01-01T00:00:00Z"
    # The regulator neither seals nor has a seat.
    sealers: [bank-a-0, bank-b-0, bank-c-0, bank-d-0]
    committee:
      seats:
        - agency: bank-a
        - agency: bank-b
        - agency: bank-c
        - agency: bank-d
    # They hold from block 0 on. `agreed.permissions` changes them by vote (docs/guides/access-control.md).
    permissions:
      # Clients with a token or a certificate of one of these agencies.
      read: [agency/bank-a, agency/bank-b, agency/bank-c, agency/bank-d, agency/regulator]
      # Each bank's governance account, and the accounts that it puts on its list.
      send: [agency/bank-a, agency/bank-b, agency/bank-c, agency/bank-d]
      deploy: [agency/bank-a]
  agreed:
    members:
      # An observer receives every block, and signs none.
      - node: regulator-0
        role: Observer
        change: 1
