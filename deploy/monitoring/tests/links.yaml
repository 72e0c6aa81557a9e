# promtool test rules deploy/monitoring/tests/links.yaml
rule_files:
  - ../alerts.yaml
evaluation_interval: 1m
tests:
  - name: AlthingLinkStopped fires for a frozen link
    interval: 1m
    input_series:
      - series: althing_link_frozen{namespace="trade", node="node-0", group="1", peer_chain_id="9"}
        values: 0 0 1x20
      - series: althing_link_expiry_seconds{namespace="trade", node="node-0", group="1", peer_chain_id="9"}
        values: 99999x22
    alert_rule_test:
      - eval_time: 6m
        alertname: AlthingLinkStopped
        exp_alerts: []
      - eval_time: 8m
        alertname: AlthingLinkStopped
        exp_alerts:
          - exp_labels: {namespace: trade, group: "1", peer_chain_id: "9", severity: critical}
            exp_annotations:
              reason: LinkStopped
              summary: "The link of group 1 in trade to chain 9 is frozen or has expired"
              description: "No message arrives until the committee votes. `kubectl althing doctor -n trade` has the details. See docs/reference/alerts.md#althinglinkstopped"

  - name: AlthingLinkStopped fires after the expiry
    interval: 1m
    input_series:
      - series: althing_link_frozen{namespace="trade", node="node-0", group="1", peer_chain_id="9"}
        values: 0x22
      - series: althing_link_expiry_seconds{namespace="trade", node="node-0", group="1", peer_chain_id="9"}
        values: 600x22
    alert_rule_test:
      - eval_time: 14m
        alertname: AlthingLinkStopped
        exp_alerts: []
      - eval_time: 17m
        alertname: AlthingLinkStopped
        exp_alerts:
          - exp_labels: {namespace: trade, group: "1", peer_chain_id: "9", severity: critical}
            exp_annotations:
              reason: LinkStopped
              summary: "The link of group 1 in trade to chain 9 is frozen or has expired"
              description: "No message arrives until the committee votes. `kubectl althing doctor -n trade` has the details. See docs/reference/alerts.md#althinglinkstopped"

  - name: AlthingLinkNotRelayed fires for a backlog that does not move
    interval: 1m
    input_series:
      - series: althing_link_backlog_since_seconds{namespace="trade", node="node-0", group="1", peer_chain_id="9"}
        values: 0x9 600x20
      - series: althing_link_renewed_seconds{namespace="trade", node="node-0", group="1", peer_chain_id="9"}
        values: 0x30
      - series: althing_link_expiry_seconds{namespace="trade", node="node-0", group="1", peer_chain_id="9"}
        values: 99999x30
    alert_rule_test:
      - eval_time: 19m
        alertname: AlthingLinkNotRelayed
        exp_alerts: []
      - eval_time: 22m
        alertname: AlthingLinkNotRelayed
        exp_alerts:
          - exp_labels: {namespace: trade, group: "1", peer_chain_id: "9", severity: warning}
            exp_annotations:
              reason: LinkNotRelayed
              summary: "The link of group 1 in trade to chain 9 does not move"
              description: "Its messages wait, and it will expire. `kubectl althing doctor -n trade` has the details. See docs/reference/alerts.md#althinglinknotrelayed"

  - name: AlthingLinkNotRelayed fires when half of the trust period has passed
    interval: 1m
    input_series:
      - series: althing_link_backlog_since_seconds{namespace="trade", node="node-0", group="1", peer_chain_id="9"}
        values: 0x30
      - series: althing_link_renewed_seconds{namespace="trade", node="node-0", group="1", peer_chain_id="9"}
        values: 0x30
      - series: althing_link_expiry_seconds{namespace="trade", node="node-0", group="1", peer_chain_id="9"}
        values: 1200x30
    alert_rule_test:
      - eval_time: 14m
        alertname: AlthingLinkNotRelayed
        exp_alerts: []
      - eval_time: 17m
        alertname: AlthingLinkNotRelayed
        exp_alerts:
          - exp_labels: {namespace: trade, group: "1", peer_chain_id: "9", severity: warning}
            exp_annotations:
              reason: LinkNotRelayed
              summary: "The link of group 1 in trade to chain 9 does not move"
              description: "Its messages wait, and it will expire. `kubectl althing doctor -n trade` has the details. See docs/reference/alerts.md#althinglinknotrelayed"
