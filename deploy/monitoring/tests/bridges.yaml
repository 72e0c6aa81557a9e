# promtool test rules deploy/monitoring/tests/bridges.yaml
rule_files:
  - ../alerts.yaml
evaluation_interval: 1m
tests:
  - name: AlthingBridgeDeficit fires at once
    interval: 1m
    input_series:
      - series: althing_bridge_problem{namespace="trade", bridge="rlc", agency="agency-a", cause="Deficit"}
        values: 0 0 1x9
      - series: althing_bridge_problem{namespace="trade", bridge="rlc", agency="agency-a", cause="NoGas"}
        values: 1x11
    alert_rule_test:
      - eval_time: 1m
        alertname: AlthingBridgeDeficit
        exp_alerts: []
      - eval_time: 2m
        alertname: AlthingBridgeDeficit
        exp_alerts:
          - exp_labels: {namespace: trade, bridge: rlc, severity: critical}
            exp_annotations:
              reason: Deficit
              summary: "Bridge trade/rlc has less locked than it owes"
              description: "Its agents have stopped signing. Call the other agencies. `kubectl althing doctor -n trade bridge/rlc` has the sums. See docs/reference/alerts.md#althingbridgedeficit"

  - name: AlthingBridgeAgentStopped waits for a fault that lasts
    interval: 1m
    input_series:
      - series: althing_bridge_problem{namespace="trade", bridge="rlc", agency="agency-a", cause="Unreachable"}
        values: 1 1 0 1x9
    alert_rule_test:
      - eval_time: 6m
        alertname: AlthingBridgeAgentStopped
        exp_alerts: []
      - eval_time: 9m
        alertname: AlthingBridgeAgentStopped
        exp_alerts:
          - exp_labels: {namespace: trade, bridge: rlc, agency: agency-a, cause: Unreachable, severity: critical}
            exp_annotations:
              summary: "The agent of agency-a for bridge trade/rlc signs nothing: Unreachable"
              description: "Transfers wait once too few agents sign. `kubectl althing doctor -n trade bridge/rlc` says what to do. See docs/reference/alerts.md#althingbridgeagentstopped"

  - name: AlthingBridgeAgentDown waits for a fault that lasts
    interval: 1m
    input_series:
      - series: up{job="althing-bridge", namespace="trade", pod="rlc-agency-a-agent-0"}
        values: 1 0 1 0x9
    alert_rule_test:
      - eval_time: 6m
        alertname: AlthingBridgeAgentDown
        exp_alerts: []
      - eval_time: 9m
        alertname: AlthingBridgeAgentDown
        exp_alerts:
          - exp_labels: {namespace: trade, pod: rlc-agency-a-agent-0, severity: warning}
            exp_annotations:
              reason: AgentDown
              summary: "The agent in pod trade/rlc-agency-a-agent-0 does not answer"
              description: "Transfers wait once too few agents sign. `kubectl -n trade describe pod rlc-agency-a-agent-0` shows its state. See docs/reference/alerts.md#althingbridgeagentdown"

  - name: AlthingBridgeAgentWithoutGas waits for a fault that lasts
    interval: 1m
    input_series:
      - series: althing_bridge_problem{namespace="trade", bridge="rlc", agency="agency-a", cause="NoGas"}
        values: 0 1x9
    alert_rule_test:
      - eval_time: 4m
        alertname: AlthingBridgeAgentWithoutGas
        exp_alerts: []
      - eval_time: 7m
        alertname: AlthingBridgeAgentWithoutGas
        exp_alerts:
          - exp_labels: {namespace: trade, bridge: rlc, agency: agency-a, severity: warning}
            exp_annotations:
              reason: NoGas
              summary: "The agent of agency-a for bridge trade/rlc cannot pay for gas"
              description: "It signs, and leaves the delivery of withdrawals to others. Send coins of the foreign chain to its account, which is in status.signers of the Bridge. See docs/reference/alerts.md#althingbridgeagentwithoutgas"

  - name: AlthingBridgeTransfersStuck waits for a fault that lasts
    interval: 1m
    input_series:
      - series: althing_bridge_longest_wait_seconds{namespace="trade", bridge="rlc", agency="agency-a"}
        values: 0+60x40
    alert_rule_test:
      - eval_time: 30m
        alertname: AlthingBridgeTransfersStuck
        exp_alerts: []
      - eval_time: 37m
        alertname: AlthingBridgeTransfersStuck
        exp_alerts:
          - exp_labels: {namespace: trade, bridge: rlc, severity: warning}
            exp_annotations:
              reason: TransfersStuck
              summary: "A final transfer of bridge trade/rlc has waited for over half an hour"
              description: "It lacks signatures, or its destination refuses it. `kubectl althing bridge status -n trade --bridge rlc` says which. See docs/reference/alerts.md#althingbridgetransfersstuck"

  - name: AlthingBridgeFalseSignature fires at once
    interval: 1m
    input_series:
      - series: althing_bridge_problem{namespace="trade", bridge="rlc", agency="agency-a", cause="FalseSignature"}
        values: 0 0 1x9
    alert_rule_test:
      - eval_time: 1m
        alertname: AlthingBridgeFalseSignature
        exp_alerts: []
      - eval_time: 2m
        alertname: AlthingBridgeFalseSignature
        exp_alerts:
          - exp_labels: {namespace: trade, bridge: rlc, severity: critical}
            exp_annotations:
              reason: FalseSignature
              summary: "A signer of bridge trade/rlc has signed something false"
              description: "Its key may be stolen. Nothing is lost while fewer signers than the threshold do so. The condition Disturbed of the Bridge names the signer. See docs/reference/alerts.md#althingbridgefalsesignature"
