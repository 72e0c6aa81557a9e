# Each company has one sealer and one seat, so the group keeps working while any one HSM is down.
apiVersion: althing.dev/v1alpha1
kind: Group
metadata:
  name: group-1
  namespace: trade
spec:
  consortium: trade
  groupId: 1
  genesis:
    timestamp: "2026-01-01T00:00:00Z"
    sealers: [bank-0, carrier-0, exporter-0, importer-0]
    committee:
      seats:
        - agency: bank
        - agency: carrier
        - agency: exporter
        - agency: importer
      threshold: 50
