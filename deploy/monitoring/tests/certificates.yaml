# promtool test rules deploy/monitoring/tests/certificates.yaml: days are evaluated by the hour.
rule_files:
  - ../alerts.yaml
evaluation_interval: 1h
tests:
  - name: a certificate is announced at 30 days, 7 days and one day, each once
    # Samples older than five minutes are stale.
    interval: 4m
    input_series:
      # The clock begins at 0: one expires after 40 days, the other after three years.
      - series: althing_certificate_not_after_seconds{namespace="trade", kind="Node", name="node-0"}
        values: 3456000x15000
      - series: althing_certificate_not_after_seconds{namespace="trade", kind="Agency", name="agency-a"}
        values: 94608000x15000
    alert_rule_test:
      - eval_time: 9d
        alertname: AlthingCertificateExpiresIn30Days
        exp_alerts: []
      - eval_time: 11d
        alertname: AlthingCertificateExpiresIn30Days
        exp_alerts:
          - exp_labels: {namespace: trade, kind: Node, name: node-0, severity: info}
            exp_annotations:
              reason: CertificateExpiresSoon
              summary: "The certificate of Node trade/node-0 expires in 29d 0h 0m 0s"
              description: "It should have been renewed by now. A certificate cannot outlive its issuer. `kubectl althing doctor -n trade` names an issuer that must be renewed first. See docs/reference/alerts.md#althingcertificateexpiresin30days"
      - eval_time: 34d
        alertname: AlthingCertificateExpiresIn30Days
        exp_alerts: []
      - eval_time: 34d
        alertname: AlthingCertificateExpiresIn7Days
        exp_alerts:
          - exp_labels: {namespace: trade, kind: Node, name: node-0, severity: warning}
            exp_annotations:
              reason: CertificateExpiresSoon
              summary: "The certificate of Node trade/node-0 expires in 6d 0h 0m 0s"
              description: "Peers refuse a node with an expired certificate. A certificate cannot outlive its issuer. `kubectl althing doctor -n trade` names an issuer that must be renewed first. See docs/reference/alerts.md#althingcertificateexpiresin7days"
      - eval_time: 34d
        alertname: AlthingCertificateExpiresToday
        exp_alerts: []
      - eval_time: 941h
        alertname: AlthingCertificateExpiresToday
        exp_alerts:
          - exp_labels: {namespace: trade, kind: Node, name: node-0, severity: critical}
            exp_annotations:
              reason: CertificateExpiresSoon
              summary: "The certificate of Node trade/node-0 expires within a day, or has expired"
              description: "Peers refuse a node with an expired certificate. A certificate cannot outlive its issuer. `kubectl althing doctor -n trade` names an issuer that must be renewed first. See docs/reference/alerts.md#althingcertificateexpirestoday"

  - name: a renewed certificate ends the alert
    interval: 4m
    input_series:
      - series: althing_certificate_not_after_seconds{namespace="trade", kind="Node", name="node-0"}
        values: 172800x700 31536000x700
    alert_rule_test:
      - eval_time: 30h
        alertname: AlthingCertificateExpiresToday
        exp_alerts:
          - exp_labels: {namespace: trade, kind: Node, name: node-0, severity: critical}
            exp_annotations:
              reason: CertificateExpiresSoon
              summary: "The certificate of Node trade/node-0 expires within a day, or has expired"
              description: "Peers refuse a node with an expired certificate. A certificate cannot outlive its issuer. `kubectl althing doctor -n trade` names an issuer that must be renewed first. See docs/reference/alerts.md#althingcertificateexpirestoday"
      - eval_time: 60h
        alertname: AlthingCertificateExpiresToday
        exp_alerts: []

  - name: a node that has not taken a renewed certificate up
    interval: 4m
    input_series:
      # The operator has renewed it; what the node shows is the old one.
      - series: althing_certificate_not_after_seconds{namespace="trade", kind="Node", name="node-0"}
        values: 31536000x700
      - series: althing_certificate_not_after_seconds{namespace="trade", consortium="trade", agency="agency-a", node="node-0", use="p2p"}
        values: 432000x700
      - series: althing_certificate_not_after_seconds{namespace="trade", consortium="trade", agency="agency-a", node="node-0", use="rpc"}
        values: 31536000x700
    alert_rule_test:
      - eval_time: 24h
        alertname: AlthingNodeHoldsOldCertificate
        exp_alerts:
          - exp_labels: {namespace: trade, consortium: trade, agency: agency-a, node: node-0, use: p2p, severity: warning}
            exp_annotations:
              reason: CertificateExpiresSoon
              summary: "Node trade/node-0 presents a certificate (p2p) that expires in 4d 0h 0m 0s"
              description: "Either it was not renewed, or the node has not read the renewed one: compare with the date in `kubectl althing status -n trade`. See docs/reference/alerts.md#althingnodeholdsoldcertificate"
      - eval_time: 24h
        alertname: AlthingCertificateExpiresIn7Days
        exp_alerts: []
