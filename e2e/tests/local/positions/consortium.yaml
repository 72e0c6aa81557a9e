# The test adds the Agency and the Node of each founder.
apiVersion: althing.dev/v1alpha1
kind: Consortium
metadata: {name: trade}
spec:
  chainId: 20260
  cryptography: Standard
  registrar: {managed: {validity: 87600h}}
---
apiVersion: althing.dev/v1alpha1
kind: Agency
metadata: {name: registrar}
spec: {consortium: trade}
---
apiVersion: althing.dev/v1alpha1
kind: Group
metadata: {name: group-1}
spec:
  consortium: trade
  groupId: 1
  genesis:
    timestamp: "2026-01-01T00:00:00Z"
    sealers: [agency-a-0, agency-b-0, agency-c-0, agency-d-0, agency-e-0]
    committee:
      seats: [{agency: agency-a}, {agency: agency-b}, {agency: agency-c}, {agency: agency-d}, {agency: agency-e}]
    permissions:
      read: [agency/agency-a, agency/agency-b, agency/agency-c, agency/agency-d, agency/agency-e]
      send: [agency/agency-a, agency/agency-b, agency/agency-c, agency/agency-d, agency/agency-e]
      deploy: [agency/agency-a, agency/agency-b, agency/agency-c, agency/agency-d, agency/agency-e]
