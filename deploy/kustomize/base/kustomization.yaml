# The operator without rights beyond its own namespace: an overlay adds what it may watch.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - serviceaccount.yaml
  - lease-role.yaml
  - deployment.yaml
  - service.yaml
  - network-policy.yaml
labels:
  - includeSelectors: true
    pairs:
      app.kubernetes.io/name: althing-operator
      app.kubernetes.io/instance: althing-operator
  - includeTemplates: true
    pairs:
      app.kubernetes.io/component: operator
      app.kubernetes.io/part-of: althing
configurations:
  - images.yaml
