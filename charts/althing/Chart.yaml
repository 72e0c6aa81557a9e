apiVersion: v2
name: althing
description: The Althing operator, which runs the ledgers that Consortium, Agency, Group and Node objects declare. Install althing-crds first.
home: ""
type: application
version: 0.1.0
appVersion: 0.1.0
kubeVersion: ">=1.30.0-0"
keywords: [ledger, consortium, operator, althing]
