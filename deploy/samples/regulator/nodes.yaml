# One node for each agency. The regulator's has its own copy of the ledger, and checks every block.
apiVersion: althing.dev/v1alpha1
kind: Node
metadata:
  name: bank-a-0
  namespace: banks
spec:
  agency: bank-a
---
apiVersion: althing.dev/v1alpha1
kind: Node
metadata:
  name: bank-b-0
  namespace: banks
spec:
  agency: bank-b
---
apiVersion: althing.dev/v1alpha1
kind: Node
metadata:
  name: bank-c-0
  namespace: banks
spec:
  agency: bank-c
---
apiVersion: althing.dev/v1alpha1
kind: Node
metadata:
  name: bank-d-0
  namespace: banks
spec:
  agency: bank-d
---
apiVersion: althing.dev/v1alpha1
kind: Node
metadata:
  name: regulator-0
  namespace: banks
spec:
  agency: regulator
