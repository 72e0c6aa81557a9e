suite: what is off until asked for
release: {name: althing, namespace: althing-system}
templates: [poddisruptionbudget.yaml, networkpolicy.yaml, servicemonitor.yaml, podmonitor.yaml, prometheusrule.yaml, dashboards.yaml, service.yaml]
tests:
  - it: is off
    asserts:
      - hasDocuments: {count: 0}
        template: poddisruptionbudget.yaml
      - hasDocuments: {count: 0}
        template: servicemonitor.yaml
      - hasDocuments: {count: 0}
        template: podmonitor.yaml
      - hasDocuments: {count: 0}
        template: prometheusrule.yaml
      - hasDocuments: {count: 0}
        template: dashboards.yaml
  - it: has a Service for metrics
    template: service.yaml
    asserts:
      - equal: {path: "spec.ports[0].port", value: 8080}
  - it: leaves the Service out
    template: service.yaml
    set: {metrics.service.enabled: false}
    asserts:
      - hasDocuments: {count: 0}
  - it: budgets disruptions
    template: poddisruptionbudget.yaml
    set: {podDisruptionBudget: {enabled: true, maxUnavailable: 50%}}
    asserts:
      - equal: {path: spec.maxUnavailable, value: 50%}
  - it: closes the pod but for metrics, DNS, API servers and nodes
    template: networkpolicy.yaml
    set: {networkPolicy.restrictEgress: true}
    asserts:
      - equal: {path: spec.policyTypes, value: [Ingress, Egress]}
      - lengthEqual: {path: "spec.ingress[0].from", count: 1}
      - contains: {path: "spec.egress[0].ports", content: {port: 6443, protocol: TCP}}
      - contains: {path: "spec.egress[0].ports", content: {port: 8545, protocol: TCP}}
      - contains: {path: "spec.egress[0].ports", content: {port: 53, protocol: UDP}}
  - it: opens metrics to whom it is told, and more where it is told
    template: networkpolicy.yaml
    set:
      networkPolicy:
        restrictEgress: true
        metricsFrom: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: prometheus}}}]
        apiServerPorts: [8443]
        extraEgress: [{to: [{ipBlock: {cidr: 10.0.0.0/8}}]}]
    asserts:
      - equal: {path: "spec.ingress[0].from[0].namespaceSelector.matchLabels", value: {kubernetes.io/metadata.name: prometheus}}
      - contains: {path: "spec.egress[0].ports", content: {port: 8443, protocol: TCP}}
      - equal: {path: "spec.egress[1].to[0].ipBlock.cidr", value: 10.0.0.0/8}
  - it: is scraped without losing the namespaces its series name
    template: servicemonitor.yaml
    set: {monitoring.serviceMonitor: {enabled: true, labels: {release: prometheus}}}
    asserts:
      - equal: {path: "spec.endpoints[0].honorLabels", value: true}
      - equal: {path: metadata.labels.release, value: prometheus}
  - it: refuses a ServiceMonitor of a Service that is not made
    template: servicemonitor.yaml
    set: {monitoring.serviceMonitor.enabled: true, metrics.service.enabled: false}
    asserts:
      - failedTemplate: {errorPattern: "needs metrics.service.enabled"}
  - it: scrapes nodes everywhere, or where it watches
    template: podmonitor.yaml
    set: {monitoring.podMonitor.enabled: true, watch.allNamespaces: true}
    asserts:
      - equal: {path: spec.namespaceSelector, value: {any: true}}
  - it: scrapes nodes where it watches
    template: podmonitor.yaml
    set: {monitoring.podMonitor.enabled: true, watch.namespaces: [agency-a]}
    asserts:
      - equal: {path: spec.namespaceSelector, value: {matchNames: [agency-a]}}
  - it: brings the alerts with their templates untouched
    template: prometheusrule.yaml
    set: {monitoring.prometheusRule.enabled: true}
    asserts:
      - equal: {path: "spec.groups[0].name", value: althing-certificates}
      - matchRegex: {path: "spec.groups[0].rules[0].annotations.summary", pattern: '\{\{ \$labels\.name \}\}'}
  - it: brings three dashboards
    template: dashboards.yaml
    set: {monitoring.dashboards.enabled: true}
    asserts:
      - hasDocuments: {count: 3}
      - equal: {path: metadata.labels.grafana_dashboard, value: "1"}
      - exists: {path: "data['consortium.json']"}
        documentIndex: 0
