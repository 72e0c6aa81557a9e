apiVersion: v2
name: althing-crds
description: The kinds of Althing (Consortium, Agency, Group, Node, Bridge) and the admission policies that keep live ones from being deleted.
home: ""
type: application
version: 0.1.0
appVersion: 0.1.0
kubeVersion: ">=1.30.0-0"
keywords: [ledger, consortium, althing]
