# promtool test rules deploy/monitoring/tests/alerts.yaml
rule_files:
  - ../alerts.yaml
evaluation_interval: 1m
tests:
  - name: quorum at risk is reported after five minutes, not during an ordinary restart, nor of a group of two
    interval: 1m
    input_series:
      - series: althing_quorum_at_risk{namespace="trade", group="group-1"}
        values: 0x4 1x2 0x10 1x20
      - series: althing_group_faults_tolerated{namespace="trade", group="group-1"}
        values: 1x40
      - series: althing_quorum_at_risk{namespace="trade", group="group-2"}
        values: 1x40
      - series: althing_group_faults_tolerated{namespace="trade", group="group-2"}
        values: 0x40
      - series: althing_quorum_at_risk{namespace="trade", group="group-3"}
        values: 0x40
    alert_rule_test:
      - eval_time: 8m
        alertname: AlthingQuorumAtRisk
        exp_alerts: []
      - eval_time: 30m
        alertname: AlthingQuorumAtRisk
        exp_alerts:
          - exp_labels: {namespace: trade, group: group-1, severity: critical}
            exp_annotations:
              reason: SealersDown
              summary: "Group trade/group-1 stops if one more sealer fails"
              description: "Restore the unavailable sealers; until then the operator restarts no other sealer. `kubectl althing status -n trade` names them. See docs/reference/alerts.md#althingquorumatrisk"

  - name: a group without new blocks that has work to do is stalled, one without work is not
    interval: 1m
    input_series:
      # Group 1 stops at block 30 with transactions waiting; group 2 is idle; group 3 works.
      - series: althing_block_height{namespace="trade", consortium="trade", node="node-0", group="1"}
        values: 0+1x30 30x30
      - series: althing_block_height{namespace="trade", consortium="trade", node="node-1", group="1"}
        values: 0+1x29 29x31
      - series: althing_txpool_executable{namespace="trade", consortium="trade", node="node-0", group="1"}
        values: 3x60
      - series: althing_block_height{namespace="trade", consortium="trade", node="node-3", group="2"}
        values: 7x60
      - series: althing_txpool_executable{namespace="trade", consortium="trade", node="node-3", group="2"}
        values: 0x20 1 0x40
      - series: althing_block_height{namespace="trade", consortium="trade", node="node-3", group="3"}
        values: 0+1x60
      - series: althing_txpool_executable{namespace="trade", consortium="trade", node="node-3", group="3"}
        values: 50x60
    alert_rule_test:
      - eval_time: 30m
        alertname: AlthingGroupStalled
        exp_alerts: []
      - eval_time: 45m
        alertname: AlthingGroupStalled
        exp_alerts:
          - exp_labels: {namespace: trade, consortium: trade, group: "1", severity: critical}
            exp_annotations:
              reason: ConsensusStalled
              summary: "Group 1 of trade in trade produces no blocks although transactions are pending"
              description: "It has been at block 30 for five minutes. Too few sealers are live and connected, or they do not agree. `kubectl althing doctor -n trade` names the cause. See docs/reference/alerts.md#althinggroupstalled"

  - name: a group without quorum is reported whether or not transactions are pending
    interval: 1m
    input_series:
      # node-0 sees three of four, then two; node-1, cut off itself, sees itself only.
      - series: althing_sealers_live{namespace="trade", consortium="trade", agency="agency-a", node="node-0", group="1"}
        values: 3x10 2x30
      - series: althing_sealers_live{namespace="trade", consortium="trade", agency="agency-a", node="node-1", group="1"}
        values: 1x40
      - series: althing_quorum{namespace="trade", consortium="trade", agency="agency-a", node="node-0", group="1"}
        values: 3x40
      - series: althing_quorum{namespace="trade", consortium="trade", agency="agency-a", node="node-1", group="1"}
        values: 3x40
    alert_rule_test:
      - eval_time: 9m
        alertname: AlthingNoQuorum
        exp_alerts: []
      - eval_time: 20m
        alertname: AlthingNoQuorum
        exp_alerts:
          - exp_labels: {namespace: trade, consortium: trade, group: "1", severity: critical}
            exp_annotations:
              reason: NoQuorum
              summary: "Group 1 of trade in trade has no quorum: 2 sealers are live"
              description: "No blocks are produced until more sealers are available. `kubectl althing status -n trade` lists the unavailable ones. See docs/reference/alerts.md#althingnoquorum"

  - name: a node that stays behind lags, one that catches up does not
    interval: 1m
    input_series:
      - series: althing_blocks_behind{namespace="trade", consortium="trade", agency="agency-a", node="node-0", group="1"}
        values: 0x40
      - series: althing_blocks_behind{namespace="trade", consortium="trade", agency="agency-a", node="node-1", group="1"}
        values: 0+5x40
      - series: althing_blocks_behind{namespace="trade", consortium="trade", agency="agency-a", node="node-2", group="1"}
        values: 500-100x5 0x35
    alert_rule_test:
      - eval_time: 20m
        alertname: AlthingNodeLagging
        exp_alerts:
          - exp_labels: {namespace: trade, consortium: trade, agency: agency-a, node: node-1, group: "1", severity: warning}
            exp_annotations:
              reason: NotInSync
              summary: "Node trade/node-1 is 100 blocks behind in group 1"
              description: "It is slow, disconnected, or still syncing. While it lags it counts as unavailable when a restart is decided. Begin with `kubectl althing doctor -n trade node/node-1`. See docs/reference/alerts.md#althingnodelagging"

  - name: a fork is reported at once, until it is settled
    interval: 1m
    input_series:
      - series: althing_fork_height{namespace="trade", consortium="trade", agency="agency-a", node="node-0", group="1"}
        values: 0x4 6x4 0x4
    alert_rule_test:
      - eval_time: 5m
        alertname: AlthingGroupForked
        exp_alerts:
          - exp_labels: {namespace: trade, consortium: trade, agency: agency-a, node: node-0, group: "1", severity: critical}
            exp_annotations:
              reason: Forked
              summary: "Group 1 has forked at block 6, as trade/node-0 can prove"
              description: "Two different blocks are certified at one height, so acknowledged transactions may be lost. Stop the clients, call the other agencies, and vote no node out. See docs/reference/alerts.md#althinggroupforked"
      - eval_time: 10m
        alertname: AlthingGroupForked
        exp_alerts: []

  - name: a node that halts a group, and equivocation, are reported at once
    interval: 1m
    input_series:
      - series: althing_group_halted{namespace="trade", consortium="trade", agency="agency-a", node="node-0", group="1"}
        values: 0x10 1x20
      - series: althing_recovery_refused{namespace="trade", consortium="trade", agency="agency-a", node="node-1", group="1"}
        values: 0x10 1x20
      - series: althing_evidence_total{namespace="trade", consortium="trade", agency="agency-a", node="node-0", group="1"}
        values: _x12 1x20
      - series: althing_evidence_total{namespace="trade", consortium="trade", agency="agency-a", node="node-1", group="1"}
        values: 0x200
    alert_rule_test:
      - eval_time: 15m
        alertname: AlthingGroupHalted
        exp_alerts:
          - exp_labels: {namespace: trade, consortium: trade, agency: agency-a, node: node-0, group: "1", severity: critical}
            exp_annotations:
              reason: Halted
              summary: "Node trade/node-0 has halted group 1"
              description: "Its disk is full, its ledger is damaged, its data belongs to another node, or a certified block gives a different result on this node. `kubectl althing doctor -n trade node/node-0` says which. See docs/reference/alerts.md#althinggrouphalted"
      - eval_time: 15m
        alertname: AlthingRecoveryRefused
        exp_alerts:
          - exp_labels: {namespace: trade, consortium: trade, agency: agency-a, node: node-1, group: "1", severity: warning}
            exp_annotations:
              reason: RecoveryRefused
              summary: "Node trade/node-1 does not follow a recovery of group 1"
              description: "The Group's spec.recovery is missing, outdated or invalid. If the group has continued, this node cannot catch up; if not, it waits for a quorum of the document's sealers. `kubectl -n trade logs node-1-0 | grep recovery_refused` names the reason. See docs/reference/alerts.md#althingrecoveryrefused"
      - eval_time: 15m
        alertname: AlthingSealerEquivocated
        exp_alerts:
          - exp_labels: {namespace: trade, consortium: trade, agency: agency-a, node: node-0, group: "1", severity: critical}
            exp_annotations:
              summary: "Node trade/node-0 holds proof that a sealer of group 1 signed conflicting messages"
              description: "Either an identity runs twice or an agency is hostile. `kubectl -n trade logs node-0-0 | grep equivocation` has the sealer's nodeID. Stop the second copy, or vote the sealer out. See docs/reference/alerts.md#althingsealerequivocated"

  - name: a faulty transaction is named for an hour
    interval: 1m
    input_series:
      - series: althing_faulty_transaction_timestamp_seconds{namespace="trade", consortium="trade", agency="agency-a", node="node-0", group="1", cause="panic", transaction="0xab", sender="0xcd"}
        values: _x10 600x100
    alert_rule_test:
      - eval_time: 11m
        alertname: AlthingFaultyTransaction
        exp_alerts:
          - exp_labels: {namespace: trade, consortium: trade, agency: agency-a, node: node-0, group: "1", cause: panic, transaction: "0xab", sender: "0xcd", severity: warning}
            exp_annotations:
              reason: FaultyTransaction
              summary: "Transaction 0xab from 0xcd has triggered a fault in the execution of group 1 (cause: panic)"
              description: "The node has left the transaction out, and the group continues. This is a bug to report. `kubectl althing doctor -n trade node/node-0` has the details. See docs/reference/alerts.md#althingfaultytransaction"
      - eval_time: 75m
        alertname: AlthingFaultyTransaction
        exp_alerts: []

  - name: a state that takes long to hash
    interval: 1m
    input_series:
      # It restarts, and has not hashed its state again.
      - series: althing_state_hash_seconds{namespace="trade", node="node-0", group="1"}
        values: 120x110 0x20
      - series: althing_commit_seconds_count{namespace="trade", node="node-0", group="1"}
        values: 0+600x130
      - series: althing_snapshot_interval_blocks{namespace="trade", node="node-0", group="1"}
        values: 10000x130
      # The same state in a group that makes one block a second.
      - series: althing_state_hash_seconds{namespace="trade", node="node-0", group="2"}
        values: 120x130
      - series: althing_commit_seconds_count{namespace="trade", node="node-0", group="2"}
        values: 0+60x130
      - series: althing_snapshot_interval_blocks{namespace="trade", node="node-0", group="2"}
        values: 10000x130
    alert_rule_test:
      - eval_time: 125m
        alertname: AlthingStateHashSlow
        exp_alerts:
          - exp_labels: {namespace: trade, node: node-0, group: "1", severity: warning}
            exp_annotations:
              summary: "Node trade/node-0 needs 60% of its time to hash the state of group 1"
              description: "At 100% its blocks wait at every snapshot. Let the committee vote for a longer snapshot_interval. See docs/reference/alerts.md#althingstatehashslow"

  - name: a volume that fills, and one that is full
    interval: 1m
    input_series:
      - series: althing_data_size_bytes{namespace="trade", consortium="trade", agency="agency-a", node="node-0"}
        values: 1000x400
      # 70 % used at first; full after about two days at this pace.
      - series: althing_data_free_bytes{namespace="trade", consortium="trade", agency="agency-a", node="node-0"}
        values: 300-0.1x400
      - series: althing_data_size_bytes{namespace="trade", consortium="trade", agency="agency-a", node="node-1"}
        values: 1000x400
      - series: althing_data_free_bytes{namespace="trade", consortium="trade", agency="agency-a", node="node-1"}
        values: 40x400
      # 70 % used and steady.
      - series: althing_data_size_bytes{namespace="trade", consortium="trade", agency="agency-a", node="node-2"}
        values: 1000x400
      - series: althing_data_free_bytes{namespace="trade", consortium="trade", agency="agency-a", node="node-2"}
        values: 300x400
    alert_rule_test:
      - eval_time: 6h
        alertname: AlthingDiskFilling
        exp_alerts:
          - exp_labels: {namespace: trade, consortium: trade, agency: agency-a, node: node-0, severity: warning}
            exp_annotations:
              reason: DiskFilling
              summary: "The volume of node trade/node-0 has 26.4% left"
              description: "Raise spec.storage.size of the node: volumes grow without a restart where their class allows it. See docs/reference/alerts.md#althingdiskfilling"
          - exp_labels: {namespace: trade, consortium: trade, agency: agency-a, node: node-1, severity: warning}
            exp_annotations:
              reason: DiskFilling
              summary: "The volume of node trade/node-1 has 4% left"
              description: "Raise spec.storage.size of the node: volumes grow without a restart where their class allows it. See docs/reference/alerts.md#althingdiskfilling"
      - eval_time: 6h
        alertname: AlthingDiskFull
        exp_alerts:
          - exp_labels: {namespace: trade, consortium: trade, agency: agency-a, node: node-1, severity: critical}
            exp_annotations:
              reason: DiskFull
              summary: "The volume of node trade/node-1 has 4% left"
              description: "A node that cannot write halts its groups. Raise spec.storage.size of the node. See docs/reference/alerts.md#althingdiskfull"

  - name: a volume runs out only if its data grow fast
    interval: 1m
    input_series:
      - series: althing_data_free_bytes{namespace="trade", consortium="trade", agency="agency-a", node="node-0"}
        values: 864000000x120
      - series: althing_data_growth_bytes_per_second{namespace="trade", consortium="trade", agency="agency-a", node="node-0"}
        values: 0x9 -5x9 100x9 4000x90
    alert_rule_test:
      - eval_time: 70m
        alertname: AlthingDiskRunsOut
        exp_alerts: []
      - eval_time: 100m
        alertname: AlthingDiskRunsOut
        exp_alerts:
          - exp_labels: {namespace: trade, consortium: trade, agency: agency-a, node: node-0, severity: warning}
            exp_annotations:
              reason: DiskRunsOut
              summary: "The volume of node trade/node-0 lasts 2.5 days at the present rate"
              description: "Raise spec.storage.size of the node, or set retention.days in spec.settings. See docs/reference/alerts.md#althingdiskrunsout"

  - name: an operator that is gone, and one that does not lead
    interval: 1m
    input_series:
      - series: up{job="althing-operator", namespace="althing-system", pod="a"}
        values: 1x20 0x20
      - series: althing_leader{namespace="althing-system", pod="a"}
        values: 1x5 0x34
    alert_rule_test:
      - eval_time: 4m
        alertname: AlthingOperatorNotLeading
        exp_alerts: []
      - eval_time: 15m
        alertname: AlthingOperatorNotLeading
        exp_alerts:
          - exp_labels: {namespace: althing-system, severity: warning}
            exp_annotations:
              summary: "No operator in althing-system holds the Lease"
              description: "Nothing is renewed or repaired. `kubectl -n althing-system logs -l app.kubernetes.io/name=althing-operator` says why the Lease cannot be taken, such as a missing right. See docs/reference/alerts.md#althingoperatornotleading"
      - eval_time: 15m
        alertname: AlthingOperatorDown
        exp_alerts: []
      - eval_time: 30m
        alertname: AlthingOperatorDown
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              reason: NoOperator
              summary: "No Althing operator answers"
              description: "Ledgers keep running without it. Nothing is renewed, repaired, upgraded or voted on meanwhile. `kubectl get deployments,pods -A -l app.kubernetes.io/name=althing-operator` shows its state. See docs/reference/alerts.md#althingoperatordown"

  - name: an operator with a standby leads
    interval: 1m
    input_series:
      - series: althing_leader{namespace="althing-system", pod="a"}
        values: 1x30
      - series: althing_leader{namespace="althing-system", pod="b"}
        values: 0x30
    alert_rule_test:
      - eval_time: 20m
        alertname: AlthingOperatorNotLeading
        exp_alerts: []

  - name: a restart that waits too long, and objects that stay unready
    interval: 1m
    input_series:
      - series: althing_disruption_blocked{namespace="trade", node="node-3", rule="QuorumFirst"}
        values: 1x90
      - series: althing_disruption_blocked{namespace="trade", node="node-0", rule="OneAtATime"}
        values: 1x30 0x60
      - series: althing_object_condition{namespace="trade", kind="Group", name="group-1", type="Stalled"}
        values: 1x90
      - series: althing_object_condition{namespace="trade", kind="Group", name="group-1", type="Ready"}
        values: 0x90
      - series: althing_object_condition{namespace="trade", kind="Node", name="node-0", type="Ready"}
        values: 0x90
      - series: althing_object_condition{namespace="trade", kind="Node", name="node-0", type="Stalled"}
        values: 0x90
      - series: althing_object_condition{namespace="trade", kind="Node", name="node-1", type="Ready"}
        values: 0x3 1x87
      - series: althing_object_condition{namespace="trade", kind="Consortium", name="trade", type="RenewalNeeded"}
        values: 1x90
    alert_rule_test:
      - eval_time: 59m
        alertname: AlthingRestartBlocked
        exp_alerts: []
      - eval_time: 70m
        alertname: AlthingRestartBlocked
        exp_alerts:
          - exp_labels: {namespace: trade, node: node-3, rule: QuorumFirst, severity: warning}
            exp_annotations:
              reason: DisruptionBlocked
              summary: "A restart of trade/node-3 has waited for an hour: QuorumFirst"
              description: "`kubectl althing doctor -n trade node-3` says what would unblock it. A group that tolerates no fault needs spec.local.pauseUntil. See docs/reference/alerts.md#althingrestartblocked"
      - eval_time: 59m
        alertname: AlthingRenewalNeeded
        exp_alerts: []
      - eval_time: 70m
        alertname: AlthingRenewalNeeded
        exp_alerts:
          - exp_labels: {namespace: trade, kind: Consortium, name: trade, severity: warning}
            exp_annotations:
              reason: CertificateExpiresSoon
              summary: "The chain certificate of trade/trade expires soon and is not renewed automatically"
              description: "Have the next one issued and roll over to it. After it expires, no node accepts a new connection from a peer. See docs/reference/alerts.md#althingrenewalneeded"
      - eval_time: 20m
        alertname: AlthingObjectStalled
        exp_alerts:
          - exp_labels: {namespace: trade, kind: Group, name: group-1, severity: warning}
            exp_annotations:
              summary: "Group trade/group-1 is stalled: its manifest must change"
              description: "`kubectl -n trade describe Group.althing.dev group-1` says why and what to do. See docs/reference/alerts.md#althingobjectstalled"
      - eval_time: 20m
        alertname: AlthingObjectNotReady
        exp_alerts:
          - exp_labels: {namespace: trade, kind: Node, name: node-0, severity: warning}
            exp_annotations:
              summary: "Node trade/node-0 has not been ready for 15 minutes"
              description: "`kubectl -n trade describe Node.althing.dev node-0` says what it waits for. See docs/reference/alerts.md#althingobjectnotready"

  - name: nodes that are down, alone, late or slow
    interval: 1m
    input_series:
      - series: up{job="althing-node", namespace="trade", consortium="trade", agency="agency-a", node="node-0"}
        values: 1x5 0x60
      - series: althing_network_peers{namespace="trade", consortium="trade", agency="agency-a", node="node-1"}
        values: 3x5 0x60
      - series: althing_clock_offset_milliseconds{namespace="trade", consortium="trade", agency="agency-a", node="node-2", group="1"}
        values: -2500x60
      - series: althing_commit_seconds_bucket{namespace="trade", consortium="trade", agency="agency-a", node="node-3", group="1", le="0.5"}
        values: 0x60
      - series: althing_commit_seconds_bucket{namespace="trade", consortium="trade", agency="agency-a", node="node-3", group="1", le="1.0"}
        values: 0+60x60
      - series: althing_commit_seconds_bucket{namespace="trade", consortium="trade", agency="agency-a", node="node-3", group="1", le="+Inf"}
        values: 0+60x60
      - series: althing_view_changes_total{namespace="trade", consortium="trade", agency="agency-a", node="node-0", group="1"}
        values: 0+5x60
      - series: althing_genesis_differs{namespace="trade", consortium="trade", agency="agency-a", node="node-0", group="1"}
        values: 1x60
      - series: althing_reconcile_errors_total{kind="Status", reason="Conflict", namespace="althing-system"}
        values: 0+1x60
    alert_rule_test:
      - eval_time: 20m
        alertname: AlthingNodeDown
        exp_alerts:
          - exp_labels: {namespace: trade, consortium: trade, agency: agency-a, node: node-0, severity: warning}
            exp_annotations:
              reason: Unresponsive
              summary: "Node trade/node-0 does not answer"
              description: "`kubectl althing doctor -n trade node/node-0` names the cause. If it finds the node ready, check that a NetworkPolicy admits Prometheus. See docs/reference/alerts.md#althingnodedown"
      - eval_time: 20m
        alertname: AlthingNodeAlone
        exp_alerts:
          - exp_labels: {namespace: trade, consortium: trade, agency: agency-a, node: node-1, severity: warning}
            exp_annotations:
              reason: NoPeers
              summary: "Node trade/node-1 has no peer"
              description: "`kubectl althing doctor -n trade` names the addresses that it cannot dial and the refusals of its peers. See docs/reference/alerts.md#althingnodealone"
      - eval_time: 20m
        alertname: AlthingClockOff
        exp_alerts:
          - exp_labels: {namespace: trade, consortium: trade, agency: agency-a, node: node-2, group: "1", severity: warning}
            exp_annotations:
              reason: ClockSkew
              summary: "The clock of trade/node-2 is 2500 ms off the other sealers' of group 1"
              description: "Sealers check the timestamps of blocks. Repair the time service of its machine, which `kubectl -n trade get pod node-2-0 -o wide` names. See docs/reference/alerts.md#althingclockoff"
      - eval_time: 30m
        alertname: AlthingDiskSlow
        exp_alerts:
          - exp_labels: {namespace: trade, node: node-3, group: "1", severity: warning}
            exp_annotations:
              summary: "Blocks are written slowly by trade/node-3, group 1"
              description: "The 99th percentile is 995ms. Every block is synced to disk before it is acknowledged: raise the volume's throughput, or move the node to a new volume. A new storageClassName alone changes nothing. See docs/reference/alerts.md#althingdiskslow"
      - eval_time: 30m
        alertname: AlthingManyViewChanges
        exp_alerts:
          - exp_labels: {namespace: trade, consortium: trade, node: node-0, group: "1", severity: warning}
            exp_annotations:
              summary: "Group 1 changes its leader often, as seen by trade/node-0"
              description: "50 rounds of the last ten minutes ended without a block: a sealer is down or slow, or clocks or links are bad. `kubectl althing doctor -n trade` examines the nodes. See docs/reference/alerts.md#althingmanyviewchanges"
      - eval_time: 30m
        alertname: AlthingGenesisDiffers
        exp_alerts:
          - exp_labels: {namespace: trade, consortium: trade, agency: agency-a, node: node-0, group: "1", severity: warning}
            exp_annotations:
              reason: GenesisHashDiffers
              summary: "Node trade/node-0: group.1.genesis differs from block 0"
              description: "The node uses block 0 and keeps running. `kubectl -n trade logs node-0-0 | grep genesis_differs` names the field. The operator reverts an edit of ConfigMap node-0-config; `kubectl althing doctor -n trade` says why it has not. See docs/reference/alerts.md#althinggenesisdiffers"
      - eval_time: 50m
        alertname: AlthingReconcileErrors
        exp_alerts:
          - exp_labels: {kind: Status, reason: Conflict, severity: warning}
            exp_annotations:
              summary: "The operator keeps failing on Status: Conflict"
              description: "`kubectl althing doctor -A` names the objects and the refusal. The operator tries again within five minutes once the cause is gone. See docs/reference/alerts.md#althingreconcileerrors"

  - name: a node without a pod, and one that was voted out
    interval: 1m
    input_series:
      - series: althing_node_running{namespace="trade", node="node-0"}
        values: 0x20
      - series: althing_node_running{namespace="trade", node="node-1"}
        values: 1x20
      - series: althing_object_condition{namespace="trade", kind="Group", name="group-1", type="VotedOut"}
        values: 1x20
    alert_rule_test:
      - eval_time: 10m
        alertname: AlthingNodeNotRunning
        exp_alerts:
          - exp_labels: {namespace: trade, node: node-0, severity: warning}
            exp_annotations:
              reason: NotRunning
              summary: "Node trade/node-0 has no running pod"
              description: "`kubectl althing doctor -n trade node/node-0` names the cause. See docs/reference/alerts.md#althingnodenotrunning"
      - eval_time: 10m
        alertname: AlthingNodeVotedOut
        exp_alerts:
          - exp_labels: {namespace: trade, name: group-1, severity: warning}
            exp_annotations:
              reason: VotedOut
              summary: "Group trade/group-1 has voted a local node out"
              description: "The node no longer serves that group. `kubectl althing doctor -n trade group/group-1` names it and the next step. See docs/reference/alerts.md#althingnodevotedout"

  - name: the operator of one agency is gone while another runs
    interval: 1m
    input_series:
      - {series: 'up{job="althing-operator", namespace="bank"}', values: 1x20}
      - {series: 'althing_object_condition{namespace="bank", kind="Node", name="bank-0", type="Ready"}', values: 1x20}
      - {series: 'up{job="althing-node", namespace="bank", node="bank-0"}', values: 1x20}
      - {series: 'up{job="althing-node", namespace="port", node="port-0"}', values: 1x20}
    alert_rule_test:
      - eval_time: 10m
        alertname: AlthingNamespaceWithoutOperator
        exp_alerts:
          - exp_labels: {namespace: port, severity: warning}
            exp_annotations:
              reason: NoOperator
              summary: "No operator reconciles the nodes of port"
              description: "Its ledgers keep running; nothing is renewed, repaired or voted on. `kubectl get deployments -A -l app.kubernetes.io/name=althing-operator` lists the operators: one must be ready, watch this namespace, have its Role here, and run in the namespace that ConfigMap althing.operator names. See docs/reference/alerts.md#althingnamespacewithoutoperator"

  - name: the only sealer needs no peer, and its observer does
    interval: 1m
    input_series:
      - {series: 'althing_network_peers{namespace="trade", node="sealer"}', values: 0x20}
      - {series: 'althing_sealers{namespace="trade", node="sealer", group="1"}', values: 1x20}
      - {series: 'althing_sealers_live{namespace="trade", node="sealer", group="1"}', values: 1x20}
      - {series: 'althing_network_peers{namespace="trade", node="observer"}', values: 0x20}
      - {series: 'althing_sealers{namespace="trade", node="observer", group="1"}', values: 1x20}
      - {series: 'althing_sealers_live{namespace="trade", node="observer", group="1"}', values: 0x20}
    alert_rule_test:
      - eval_time: 15m
        alertname: AlthingNodeAlone
        exp_alerts:
          - exp_labels: {namespace: trade, node: observer, severity: warning}
            exp_annotations:
              reason: NoPeers
              summary: "Node trade/observer has no peer"
              description: "`kubectl althing doctor -n trade` names the addresses that it cannot dial and the refusals of its peers. See docs/reference/alerts.md#althingnodealone"

  - name: a member that is cut off lags; one that was scraped earlier or has left the group does not
    interval: 1m
    input_series:
      - {series: 'althing_block_height{namespace="trade", node="first", group="1"}', values: 90+100x20}
      - {series: 'althing_block_height{namespace="trade", node="earlier", group="1"}', values: 0+100x20}
      - {series: 'althing_member{namespace="trade", node="earlier", group="1"}', values: 1x20}
      - {series: 'althing_block_height{namespace="trade", node="left", group="1"}', values: 90x20}
      - {series: 'althing_member{namespace="trade", node="left", group="1"}', values: 0x20}
      - {series: 'althing_block_height{namespace="trade", node="cut", group="1"}', values: 90x20}
      - {series: 'althing_member{namespace="trade", node="cut", group="1"}', values: 1x20}
      - {series: 'althing_blocks_behind{namespace="trade", node="cut", group="1"}', values: 0x20}
    alert_rule_test:
      - eval_time: 15m
        alertname: AlthingNodeLagging
        exp_alerts:
          - exp_labels: {namespace: trade, node: cut, group: "1", severity: warning}
            exp_annotations:
              reason: NotInSync
              summary: "Node trade/cut is 1300 blocks behind in group 1"
              description: "It is slow, disconnected, or still syncing. While it lags it counts as unavailable when a restart is decided. Begin with `kubectl althing doctor -n trade node/cut`. See docs/reference/alerts.md#althingnodelagging"

  - name: a failed scrape does not make old evidence new an hour later
    interval: 1m
    input_series:
      - {series: 'althing_evidence_total{namespace="trade", node="node-0", group="1"}', values: 1x69 stale 1x70}
    alert_rule_test:
      - eval_time: 130m
        alertname: AlthingSealerEquivocated
        exp_alerts: []

  - name: an upgrade stops
    interval: 1m
    input_series:
      - series: althing_disruption_blocked{namespace="trade", node="node-2", rule="UpgradeStopped"}
        values: 1x5
      - series: althing_disruption_blocked{namespace="trade", node="node-3", rule="NewImageProvenFirst"}
        values: 1x5
    alert_rule_test:
      - eval_time: 3m
        alertname: AlthingUpgradeStopped
        exp_alerts:
          - exp_labels: {namespace: trade, node: node-2, severity: warning}
            exp_annotations:
              reason: UpgradeStopped
              summary: "An upgrade has stopped before trade/node-2"
              description: "The new image has crashed on another node. `kubectl althing doctor -n trade node-2` names it and the way back. See docs/reference/alerts.md#althingupgradestopped"
