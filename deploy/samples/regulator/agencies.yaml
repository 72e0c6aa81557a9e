# The regulator is an Agency like the others. Only the Group tells them apart.
apiVersion: althing.dev/v1alpha1
kind: Agency
metadata:
  name: bank-a
  namespace: banks
spec:
  consortium: banks
---
apiVersion: althing.dev/v1alpha1
kind: Agency
metadata:
  name: bank-b
  namespace: banks
spec:
  consortium: banks
---
apiVersion: althing.dev/v1alpha1
kind: Agency
metadata:
  name: bank-c
  namespace: banks
spec:
  consortium: banks
---
apiVersion: althing.dev/v1alpha1
kind: Agency
metadata:
  name: bank-d
  namespace: banks
spec:
  consortium: banks
---
apiVersion: althing.dev/v1alpha1
kind: Agency
metadata:
  name: regulator
  namespace: banks
spec:
  consortium: banks
