# The ledger of all four companies, which has the bills of lading.
apiVersion: althing.dev/v1alpha1
kind: Group
metadata: {name: trade}
spec:
  consortium: shipment
  groupId: 1
  genesis:
    timestamp: "2026-01-01T00:00:00Z"
    sealers: [bank-0, carrier-0, exporter-0, importer-0]
    committee:
      seats: [{agency: bank}, {agency: carrier}, {agency: exporter}, {agency: importer}]
    permissions:
      read: [agency/bank, agency/carrier, agency/exporter, agency/importer]
      send: [agency/bank, agency/carrier, agency/exporter, agency/importer]
      deploy: [agency/carrier]
---
# The private ledger of the exporter and the importer, which has the prices and the money. The carrier has no copy of it.
apiVersion: althing.dev/v1alpha1
kind: Group
metadata: {name: deal}
spec:
  consortium: shipment
  groupId: 2
  genesis:
    timestamp: "2026-01-01T00:00:00Z"
    sealers: [exporter-0, importer-0]
    committee:
      seats: [{agency: exporter}, {agency: importer}]
    permissions:
      read: [agency/bank, agency/exporter, agency/importer]
      send: [agency/bank, agency/exporter, agency/importer]
      deploy: [agency/bank]
  agreed:
    # The bank issues the money, so it keeps a copy and checks every block.
    members: [{node: bank-0, role: Observer, change: 1}]
  local:
    # Two sealers tolerate no fault, so the group pauses while one of them restarts.
    pauseForRestarts: true
    # The relayer carries the link's messages. The chain id of `trade` is 20280 * 32768 + 1.
    relayers: [{chainId: 664535041, agency: exporter}]
