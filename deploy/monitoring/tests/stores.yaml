# promtool test rules deploy/monitoring/tests/stores.yaml
rule_files:
  - ../alerts.yaml
evaluation_interval: 1m
tests:
  - name: a failover of the server is no alert, and an outage is
    interval: 1m
    input_series:
      - series: althing_store_state{namespace="trade", consortium="trade", agency="agency-a", node="node-0", group="1", state="unreachable"}
        values: 0 1 0 0 1x5 0x5
      - series: althing_store_state{namespace="trade", consortium="trade", agency="agency-a", node="node-1", group="1", state="ready"}
        values: 1x15
    alert_rule_test:
      - eval_time: 2m
        alertname: AlthingStoreUnavailable
        exp_alerts: []
      - eval_time: 8m
        alertname: AlthingStoreUnavailable
        exp_alerts:
          - exp_labels: {namespace: trade, consortium: trade, agency: agency-a, node: node-0, group: "1", severity: critical}
            exp_annotations:
              reason: StoreUnavailable
              summary: "Node trade/node-0 cannot use the database of group 1"
              description: "The server is unreachable or full, or its credentials, settings or contents are refused. The node neither votes nor commits until that ends. `kubectl althing doctor -n trade node/node-0` says which. See docs/reference/alerts.md#althingstoreunavailable"
      - eval_time: 12m
        alertname: AlthingStoreUnavailable
        exp_alerts: []

  - name: a store is slow when it is so for most of ten minutes
    interval: 1m
    input_series:
      - series: althing_store_state{namespace="trade", consortium="trade", agency="agency-a", node="node-0", group="1", state="slow"}
        values: 1 1 1 0 1 1 1 0 1x20
      - series: althing_store_state{namespace="trade", consortium="trade", agency="agency-a", node="node-1", group="1", state="slow"}
        values: 0x10 1 0x17
    alert_rule_test:
      - eval_time: 18m
        alertname: AlthingStoreSlow
        exp_alerts:
          - exp_labels: {namespace: trade, consortium: trade, agency: agency-a, node: node-0, group: "1", severity: warning}
            exp_annotations:
              reason: StoreSlow
              summary: "The database of trade/node-0 is slow for group 1"
              description: "Every vote and block waits for it, so the node delays the rounds that need it. Check the server's disks, its standbys and the network link to it. See docs/reference/alerts.md#althingstoreslow"

  - name: a pod that stays fenced is reported, and one that ends is not
    interval: 1m
    input_series:
      - series: althing_store_state{namespace="trade", consortium="trade", agency="agency-a", node="node-0", group="1", state="fenced"}
        values: 0 1x9
      - series: althing_store_state{namespace="trade", consortium="trade", agency="agency-a", node="node-1", group="1", state="fenced"}
        values: 0x3 1 stale
    alert_rule_test:
      - eval_time: 5m
        alertname: AlthingStoreFenced
        exp_alerts:
          - exp_labels: {namespace: trade, consortium: trade, agency: agency-a, node: node-0, group: "1", severity: critical}
            exp_annotations:
              reason: Fenced
              summary: "Another process has claimed the database of trade/node-0, group 1"
              description: "This one neither votes nor commits, and is not replaced automatically. Find the other process that has the node's key, and end one of the two. See docs/reference/alerts.md#althingstorefenced"

  - name: a long copy is reported only when it is stalled
    interval: 1m
    input_series:
      - series: althing_store_state{namespace="trade", consortium="trade", agency="agency-a", node="node-0", group="1", state="movingIn"}
        values: 1x90
      - series: althing_store_copied_percent{namespace="trade", consortium="trade", agency="agency-a", node="node-0", group="1"}
        values: 0+1x10 10x80
      - series: althing_store_state{namespace="trade", consortium="trade", agency="agency-a", node="node-1", group="1", state="takingOver"}
        values: 1x90
      - series: althing_store_copied_percent{namespace="trade", consortium="trade", agency="agency-a", node="node-1", group="1"}
        values: 0+1x90
    alert_rule_test:
      - eval_time: 35m
        alertname: AlthingStoreCopyStalled
        exp_alerts: []
      - eval_time: 45m
        alertname: AlthingStoreCopyStalled
        exp_alerts:
          - exp_labels: {namespace: trade, consortium: trade, agency: agency-a, node: node-0, group: "1", severity: warning}
            exp_annotations:
              summary: "Node trade/node-0 makes no progress in copying group 1"
              description: "A takeover or a move has not gained a percent in half an hour. Keep both its volume and its database. `kubectl althing doctor -n trade node/node-0` shows how far it is. See docs/reference/alerts.md#althingstorecopystalled"

  - name: two of four sealers on one server are too many, and observers do not count
    interval: 1m
    input_series:
      - series: althing_store_info{namespace="trade", consortium="trade", agency="agency-a", node="node-0", group="1", engine="postgresql", server_id="a"}
        values: 1x60
      - series: althing_sealing{namespace="trade", consortium="trade", agency="agency-a", node="node-0", group="1"}
        values: 1x60
      - series: althing_store_info{namespace="trade", consortium="trade", agency="agency-a", node="node-1", group="1", engine="postgresql", server_id="a"}
        values: 1x60
      - series: althing_sealing{namespace="trade", consortium="trade", agency="agency-a", node="node-1", group="1"}
        values: 1x20 0x39
      - series: althing_store_info{namespace="trade", consortium="trade", agency="agency-a", node="node-2", group="1", engine="postgresql", server_id="b"}
        values: 1x60
      - series: althing_sealing{namespace="trade", consortium="trade", agency="agency-a", node="node-2", group="1"}
        values: 1x60
      - series: althing_store_info{namespace="trade", consortium="trade", agency="agency-a", node="node-3", group="1", engine="postgresql", server_id="b"}
        values: 1x60
      - series: althing_sealing{namespace="trade", consortium="trade", agency="agency-a", node="node-3", group="1"}
        values: 0x60
      - series: althing_sealers{namespace="trade", consortium="trade", agency="agency-a", node="node-0", group="1"}
        values: 4x60
      - series: althing_quorum{namespace="trade", consortium="trade", agency="agency-a", node="node-0", group="1"}
        values: 3x60
    alert_rule_test:
      - eval_time: 18m
        alertname: AlthingSealersShareStore
        exp_alerts:
          - exp_labels: {consortium: trade, group: "1", server_id: a, severity: warning}
            exp_annotations:
              reason: SealersShareStore
              summary: "2 sealers of group 1 of trade use one database server"
              description: "That is more than the group can lose, so it stops when that server does. Give the sealers servers of their own. See docs/reference/alerts.md#althingsealerssharestore"
      - eval_time: 25m
        alertname: AlthingSealersShareStore
        exp_alerts: []

  - name: a restart of Vault is no alert, and an expired token is
    interval: 1m
    input_series:
      - series: althing_encryption_key_failing{namespace="trade", consortium="trade", agency="agency-a", node="node-0"}
        values: 0 1 1 0 1x15
    alert_rule_test:
      - eval_time: 12m
        alertname: AlthingDataKeyFailing
        exp_alerts: []
      - eval_time: 16m
        alertname: AlthingDataKeyFailing
        exp_alerts:
          - exp_labels: {namespace: trade, consortium: trade, agency: agency-a, node: node-0, severity: warning}
            exp_annotations:
              reason: DataKeyAtRisk
              summary: "Node trade/node-0 cannot use the key that wraps its data key"
              description: "The node waits for its data key, or would after a restart. `kubectl althing doctor -n trade node/node-0` names the cause. See docs/reference/alerts.md#althingdatakeyfailing"

  - name: backups that fail for half an hour are an alert
    interval: 1m
    input_series:
      - series: althing_object_condition{namespace="trade", kind="Node", name="node-0", type="LedgersBackedUp"}
        values: 1x10 0x50
    alert_rule_test:
      - eval_time: 35m
        alertname: AlthingNotBackedUp
        exp_alerts: []
      - eval_time: 45m
        alertname: AlthingNotBackedUp
        exp_alerts:
          - exp_labels: {namespace: trade, kind: Node, name: node-0, severity: warning}
            exp_annotations:
              summary: "Node trade/node-0 is not backed up"
              description: "Its backups fail, are overdue or have not begun. `kubectl althing doctor -n trade` names the cause. See docs/reference/alerts.md#althingnotbackedup"

  - name: keys that are not backed up are an alert
    interval: 1m
    input_series:
      - series: althing_object_condition{namespace="trade", kind="Consortium", name="trade", type="KeysBackedUp"}
        values: 0x40
    alert_rule_test:
      - eval_time: 35m
        alertname: AlthingNotBackedUp
        exp_alerts:
          - exp_labels: {namespace: trade, kind: Consortium, name: trade, severity: warning}
            exp_annotations:
              summary: "Consortium trade/trade is not backed up"
              description: "Its backups fail, are overdue or have not begun. `kubectl althing doctor -n trade` names the cause. See docs/reference/alerts.md#althingnotbackedup"

  - name: unsaved transactions raise an alert after two intervals, and an idle ledger raises none
    interval: 1m
    input_series:
      - series: althing_backup_unsaved_age_seconds{namespace="trade", consortium="trade", agency="agency-a", node="idle", group="1"}
        values: 0x60
      - series: althing_backup_interval_seconds{namespace="trade", consortium="trade", agency="agency-a", node="idle", group="1"}
        values: 30x60
      - series: althing_backup_unsaved_age_seconds{namespace="trade", consortium="trade", agency="agency-a", node="node-0", group="1"}
        values: 0+60x60
      - series: althing_backup_interval_seconds{namespace="trade", consortium="trade", agency="agency-a", node="node-0", group="1"}
        values: 900x60
    alert_rule_test:
      - eval_time: 40m
        alertname: AlthingBackupOverdue
        exp_alerts: []
      - eval_time: 50m
        alertname: AlthingBackupOverdue
        exp_alerts:
          - exp_labels: {namespace: trade, consortium: trade, agency: agency-a, node: node-0, group: "1", severity: warning}
            exp_annotations:
              reason: BackupOverdue
              summary: "Node trade/node-0 has not backed up the newest transactions of group 1"
              description: "Its target is unreachable or full, its Secret is wrong, or its first backup is not complete. `kubectl althing doctor -n trade` says which. See docs/reference/alerts.md#althingbackupoverdue"
