# The rules of a careful platform team for the namespace `trade`.
apiVersion: v1
kind: ResourceQuota
metadata: {name: platform}
spec:
  hard: {pods: "6", requests.cpu: "1", limits.memory: 6Gi, requests.storage: 60Gi}
---
apiVersion: v1
kind: LimitRange
metadata: {name: platform}
spec:
  limits: [{type: Container, max: {cpu: "2", memory: 1Gi}}]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: default-deny}
spec: {podSelector: {}, policyTypes: [Ingress, Egress]}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: platform}
spec:
  matchConstraints:
    namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: trade}}
    resourceRules:
      - apiGroups: ["*"]
        apiVersions: [v1]
        operations: [CREATE]
        resources: [secrets, configmaps, services, serviceaccounts, persistentvolumeclaims, statefulsets, networkpolicies, poddisruptionbudgets, pods]
  validations:
    - expression: has(object.metadata.labels) && 'cost-centre' in object.metadata.labels
      message: a cost centre is required
    - expression: object.kind != 'Pod' || object.spec.containers.all(it, it.image.contains('@sha256:'))
      message: images are named by digest
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: platform}
spec: {policyName: platform, validationActions: [Deny]}
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata: {name: platform}
webhooks:
  - name: placement.bank.example
    admissionReviewVersions: [v1]
    sideEffects: None
    namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: trade}}
    rules: [{apiGroups: [apps], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [statefulsets]}]
    clientConfig: {service: {namespace: shop, name: webhook, port: 8443}, caBundle: CERTIFICATE}
