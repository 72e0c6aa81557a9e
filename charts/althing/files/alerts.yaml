# Alert rules for Prometheus. The series of nodes carry namespace, consortium, agency and node, as the chart's PodMonitor and
# deploy/monitoring/prometheus.yaml put them there; `group` is the group's number, in series of the operator its Group's name.
# Severities: critical pages the person on call, warning is for working hours, info is for planned work.
# The annotation `reason` names the problem in docs/reference/problems.md that `doctor` reports for the same fault.
groups:
  - name: althing-certificates
    rules:
      # Leaves are renewed at two thirds of their life and authorities at half of it, so none of these fires while that works.
      - alert: AlthingCertificateExpiresIn30Days
        expr: |
          (max by (namespace, kind, name) (althing_certificate_not_after_seconds{kind!=""}) - time()) < 30 * 86400
          and (max by (namespace, kind, name) (althing_certificate_not_after_seconds{kind!=""}) - time()) >= 7 * 86400
        for: 1h
        labels:
          severity: info
        annotations:
          reason: CertificateExpiresSoon
          summary: "The certificate of {{ $labels.kind }} {{ $labels.namespace }}/{{ $labels.name }} expires in {{ $value | humanizeDuration }}"
          description: "It should have been renewed by now. A certificate cannot outlive its issuer. `kubectl althing doctor -n {{ $labels.namespace }}` names an issuer that must be renewed first. See docs/reference/alerts.md#althingcertificateexpiresin30days"
      - alert: AlthingRenewalNeeded
        expr: max by (namespace, kind, name) (althing_object_condition{type="RenewalNeeded"}) == 1
        for: 1h
        labels:
          severity: warning
        annotations:
          reason: CertificateExpiresSoon
          summary: "The chain certificate of {{ $labels.namespace }}/{{ $labels.name }} expires soon and is not renewed automatically"
          description: "Have the next one issued and roll over to it. After it expires, no node accepts a new connection from a peer. See docs/reference/alerts.md#althingrenewalneeded"
      - alert: AlthingCertificateExpiresIn7Days
        expr: |
          (max by (namespace, kind, name) (althing_certificate_not_after_seconds{kind!=""}) - time()) < 7 * 86400
          and (max by (namespace, kind, name) (althing_certificate_not_after_seconds{kind!=""}) - time()) >= 86400
        for: 10m
        labels:
          severity: warning
        annotations:
          reason: CertificateExpiresSoon
          summary: "The certificate of {{ $labels.kind }} {{ $labels.namespace }}/{{ $labels.name }} expires in {{ $value | humanizeDuration }}"
          description: "Peers refuse a node with an expired certificate. A certificate cannot outlive its issuer. `kubectl althing doctor -n {{ $labels.namespace }}` names an issuer that must be renewed first. See docs/reference/alerts.md#althingcertificateexpiresin7days"
      - alert: AlthingCertificateExpiresToday
        expr: max by (namespace, kind, name) (althing_certificate_not_after_seconds{kind!=""}) - time() < 86400
        labels:
          severity: critical
        annotations:
          reason: CertificateExpiresSoon
          summary: "The certificate of {{ $labels.kind }} {{ $labels.namespace }}/{{ $labels.name }} expires within a day, or has expired"
          description: "Peers refuse a node with an expired certificate. A certificate cannot outlive its issuer. `kubectl althing doctor -n {{ $labels.namespace }}` names an issuer that must be renewed first. See docs/reference/alerts.md#althingcertificateexpirestoday"

      - alert: AlthingNodeHoldsOldCertificate
        expr: min by (namespace, consortium, agency, node, use) (althing_certificate_not_after_seconds{node!="", use!=""}) - time() < 7 * 86400
        for: 1h
        labels:
          severity: warning
        annotations:
          reason: CertificateExpiresSoon
          summary: "Node {{ $labels.namespace }}/{{ $labels.node }} presents a certificate ({{ $labels.use }}) that expires in {{ $value | humanizeDuration }}"
          description: "Either it was not renewed, or the node has not read the renewed one: compare with the date in `kubectl althing status -n {{ $labels.namespace }}`. See docs/reference/alerts.md#althingnodeholdsoldcertificate"

  - name: althing-groups
    rules:
      - alert: AlthingQuorumAtRisk
        # A group made to tolerate no fault is always at risk; AlthingGroupStalled fires when it stops.
        expr: |
          max by (namespace, group) (althing_quorum_at_risk) == 1
          unless on (namespace, group) althing_group_faults_tolerated == 0
        for: 5m
        labels:
          severity: critical
        annotations:
          reason: SealersDown
          summary: "Group {{ $labels.namespace }}/{{ $labels.group }} stops if one more sealer fails"
          description: "Restore the unavailable sealers; until then the operator restarts no other sealer. `kubectl althing status -n {{ $labels.namespace }}` names them. See docs/reference/alerts.md#althingquorumatrisk"
      - alert: AlthingNoQuorum
        expr: |
          max by (namespace, consortium, group) (althing_sealers_live)
            < max by (namespace, consortium, group) (althing_quorum)
        for: 2m
        labels:
          severity: critical
        annotations:
          reason: NoQuorum
          summary: "Group {{ $labels.group }} of {{ $labels.consortium }} in {{ $labels.namespace }} has no quorum: {{ $value }} sealers are live"
          description: "No blocks are produced until more sealers are available. `kubectl althing status -n {{ $labels.namespace }}` lists the unavailable ones. See docs/reference/alerts.md#althingnoquorum"
      - alert: AlthingGroupStalled
        expr: |
          max by (namespace, consortium, group) (althing_block_height)
            == max by (namespace, consortium, group) (althing_block_height offset 5m)
          and on (namespace, consortium, group)
            max by (namespace, consortium, group) (min_over_time(althing_txpool_executable[1m])) > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          reason: ConsensusStalled
          summary: "Group {{ $labels.group }} of {{ $labels.consortium }} in {{ $labels.namespace }} produces no blocks although transactions are pending"
          description: "It has been at block {{ $value }} for five minutes. Too few sealers are live and connected, or they do not agree. `kubectl althing doctor -n {{ $labels.namespace }}` names the cause. See docs/reference/alerts.md#althinggroupstalled"
      - alert: AlthingGroupForked
        expr: max by (namespace, consortium, agency, node, group) (althing_fork_height) > 0
        labels:
          severity: critical
        annotations:
          reason: Forked
          summary: "Group {{ $labels.group }} has forked at block {{ $value }}, as {{ $labels.namespace }}/{{ $labels.node }} can prove"
          description: "Two different blocks are certified at one height, so acknowledged transactions may be lost. Stop the clients, call the other agencies, and vote no node out. See docs/reference/alerts.md#althinggroupforked"
      - alert: AlthingGroupHalted
        expr: max by (namespace, consortium, agency, node, group) (althing_group_halted) == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          reason: Halted
          summary: "Node {{ $labels.namespace }}/{{ $labels.node }} has halted group {{ $labels.group }}"
          description: "Its disk is full, its ledger is damaged, its data belongs to another node, or a certified block gives a different result on this node. `kubectl althing doctor -n {{ $labels.namespace }} node/{{ $labels.node }}` says which. See docs/reference/alerts.md#althinggrouphalted"
      - alert: AlthingFaultyTransaction
        expr: time() - max by (namespace, consortium, agency, node, group, cause, transaction, sender) (althing_faulty_transaction_timestamp_seconds) < 3600
        labels:
          severity: warning
        annotations:
          reason: FaultyTransaction
          summary: "Transaction {{ $labels.transaction }} from {{ $labels.sender }} has triggered a fault in the execution of group {{ $labels.group }} (cause: {{ $labels.cause }})"
          description: "The node has left the transaction out, and the group continues. This is a bug to report. `kubectl althing doctor -n {{ $labels.namespace }} node/{{ $labels.node }}` has the details. See docs/reference/alerts.md#althingfaultytransaction"
      - alert: AlthingRecoveryRefused
        expr: max by (namespace, consortium, agency, node, group) (althing_recovery_refused) == 1
        for: 2m
        labels:
          severity: warning
        annotations:
          reason: RecoveryRefused
          summary: "Node {{ $labels.namespace }}/{{ $labels.node }} does not follow a recovery of group {{ $labels.group }}"
          description: "The Group's spec.recovery is missing, outdated or invalid. If the group has continued, this node cannot catch up; if not, it waits for a quorum of the document's sealers. `kubectl -n {{ $labels.namespace }} logs {{ $labels.node }}-0 | grep recovery_refused` names the reason. See docs/reference/alerts.md#althingrecoveryrefused"
      - alert: AlthingGenesisDiffers
        expr: |
          max by (namespace, consortium, agency, node, group) (althing_genesis_differs) == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          reason: GenesisHashDiffers
          summary: "Node {{ $labels.namespace }}/{{ $labels.node }}: group.{{ $labels.group }}.genesis differs from block 0"
          description: "The node uses block 0 and keeps running. `kubectl -n {{ $labels.namespace }} logs {{ $labels.node }}-0 | grep genesis_differs` names the field. The operator reverts an edit of ConfigMap {{ $labels.node }}-config; `kubectl althing doctor -n {{ $labels.namespace }}` says why it has not. See docs/reference/alerts.md#althinggenesisdiffers"
      - alert: AlthingManyViewChanges
        expr: sum by (namespace, consortium, node, group) (increase(althing_view_changes_total[10m])) > 20
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Group {{ $labels.group }} changes its leader often, as seen by {{ $labels.namespace }}/{{ $labels.node }}"
          description: "{{ $value | humanize }} rounds of the last ten minutes ended without a block: a sealer is down or slow, or clocks or links are bad. `kubectl althing doctor -n {{ $labels.namespace }}` examines the nodes. See docs/reference/alerts.md#althingmanyviewchanges"
      - alert: AlthingSealerEquivocated
        expr: |
          increase(althing_evidence_total[1h]) > 0
          or (althing_evidence_total > 0 unless max_over_time(althing_evidence_total[15m] offset 1h))
        labels:
          severity: critical
        annotations:
          summary: "Node {{ $labels.namespace }}/{{ $labels.node }} holds proof that a sealer of group {{ $labels.group }} signed conflicting messages"
          description: "Either an identity runs twice or an agency is hostile. `kubectl -n {{ $labels.namespace }} logs {{ $labels.node }}-0 | grep equivocation` has the sealer's nodeID. Stop the second copy, or vote the sealer out. See docs/reference/alerts.md#althingsealerequivocated"

  - name: althing-nodes
    rules:
      - alert: AlthingNodeDown
        expr: max by (namespace, consortium, agency, node) (up{job="althing-node"}) == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          reason: Unresponsive
          summary: "Node {{ $labels.namespace }}/{{ $labels.node }} does not answer"
          description: "`kubectl althing doctor -n {{ $labels.namespace }} node/{{ $labels.node }}` names the cause. If it finds the node ready, check that a NetworkPolicy admits Prometheus. See docs/reference/alerts.md#althingnodedown"
      - alert: AlthingNodeNotRunning
        expr: max by (namespace, node) (althing_node_running) == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          reason: NotRunning
          summary: "Node {{ $labels.namespace }}/{{ $labels.node }} has no running pod"
          description: "`kubectl althing doctor -n {{ $labels.namespace }} node/{{ $labels.node }}` names the cause. See docs/reference/alerts.md#althingnodenotrunning"
      - alert: AlthingNodeVotedOut
        expr: max by (namespace, name) (althing_object_condition{type="VotedOut"}) == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          reason: VotedOut
          summary: "Group {{ $labels.namespace }}/{{ $labels.name }} has voted a local node out"
          description: "The node no longer serves that group. `kubectl althing doctor -n {{ $labels.namespace }} group/{{ $labels.name }}` names it and the next step. See docs/reference/alerts.md#althingnodevotedout"
      - alert: AlthingNodeLagging
        # A node that is cut off receives no announcement of a higher block, so members are also compared with the other nodes of their namespace.
        # The offset allows for nodes being scraped at different moments.
        expr: |
          max by (namespace, consortium, agency, node, group) (althing_blocks_behind) > 10
          or max by (namespace, consortium, group) (althing_block_height offset 2m)
            - on (namespace, consortium, group) group_right ()
            max by (namespace, consortium, agency, node, group) (althing_block_height and althing_member == 1) > 10
        for: 10m
        labels:
          severity: warning
        annotations:
          reason: NotInSync
          summary: "Node {{ $labels.namespace }}/{{ $labels.node }} is {{ $value }} blocks behind in group {{ $labels.group }}"
          description: "It is slow, disconnected, or still syncing. While it lags it counts as unavailable when a restart is decided. Begin with `kubectl althing doctor -n {{ $labels.namespace }} node/{{ $labels.node }}`. See docs/reference/alerts.md#althingnodelagging"
      - alert: AlthingNodeAlone
        expr: |
          max by (namespace, consortium, agency, node) (althing_network_peers) == 0
          unless on (namespace, node) min by (namespace, node) (althing_sealers_live / althing_sealers) == 1
        for: 10m
        labels:
          severity: warning
        annotations:
          reason: NoPeers
          summary: "Node {{ $labels.namespace }}/{{ $labels.node }} has no peer"
          description: "`kubectl althing doctor -n {{ $labels.namespace }}` names the addresses that it cannot dial and the refusals of its peers. See docs/reference/alerts.md#althingnodealone"
      - alert: AlthingClockOff
        expr: abs(althing_clock_offset_milliseconds) > 1000
        for: 10m
        labels:
          severity: warning
        annotations:
          reason: ClockSkew
          summary: "The clock of {{ $labels.namespace }}/{{ $labels.node }} is {{ $value }} ms off the other sealers' of group {{ $labels.group }}"
          description: "Sealers check the timestamps of blocks. Repair the time service of its machine, which `kubectl -n {{ $labels.namespace }} get pod {{ $labels.node }}-0 -o wide` names. See docs/reference/alerts.md#althingclockoff"
      - alert: AlthingDiskSlow
        expr: |
          histogram_quantile(0.99, sum by (namespace, node, group, le) (rate(althing_commit_seconds_bucket[10m]))) > 0.5
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Blocks are written slowly by {{ $labels.namespace }}/{{ $labels.node }}, group {{ $labels.group }}"
          description: "The 99th percentile is {{ $value | humanizeDuration }}. Every block is synced to disk before it is acknowledged: raise the volume's throughput, or move the node to a new volume. A new storageClassName alone changes nothing. See docs/reference/alerts.md#althingdiskslow"
      - alert: AlthingStateHashSlow
        expr: |
          max by (namespace, node, group) (max_over_time(althing_state_hash_seconds[1h]))
          * max by (namespace, node, group) (rate(althing_commit_seconds_count[1h]))
          / max by (namespace, node, group) (althing_snapshot_interval_blocks / 5) > 0.5
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Node {{ $labels.namespace }}/{{ $labels.node }} needs {{ $value | humanizePercentage }} of its time to hash the state of group {{ $labels.group }}"
          description: "At 100% its blocks wait at every snapshot. Let the committee vote for a longer snapshot_interval. See docs/reference/alerts.md#althingstatehashslow"
      - alert: AlthingDiskFilling
        expr: |
          max by (namespace, consortium, agency, node) (althing_data_free_bytes / althing_data_size_bytes) < 0.15
          or (
            max by (namespace, consortium, agency, node) (althing_data_free_bytes / althing_data_size_bytes) < 0.4
            and max by (namespace, consortium, agency, node) (predict_linear(althing_data_free_bytes[6h], 4 * 86400)) < 0
          )
        for: 30m
        labels:
          severity: warning
        annotations:
          reason: DiskFilling
          summary: "The volume of node {{ $labels.namespace }}/{{ $labels.node }} has {{ $value | humanizePercentage }} left"
          description: "Raise spec.storage.size of the node: volumes grow without a restart where their class allows it. See docs/reference/alerts.md#althingdiskfilling"
      - alert: AlthingDiskRunsOut
        expr: min by (namespace, consortium, agency, node) (althing_data_free_bytes / (althing_data_growth_bytes_per_second > 0)) / 86400 < 14
        for: 1h
        labels:
          severity: warning
        annotations:
          reason: DiskRunsOut
          summary: "The volume of node {{ $labels.namespace }}/{{ $labels.node }} lasts {{ $value | printf \"%.1f\" }} days at the present rate"
          description: "Raise spec.storage.size of the node, or set retention.days in spec.settings. See docs/reference/alerts.md#althingdiskrunsout"
      - alert: AlthingDiskFull
        expr: max by (namespace, consortium, agency, node) (althing_data_free_bytes / althing_data_size_bytes) < 0.05
        for: 5m
        labels:
          severity: critical
        annotations:
          reason: DiskFull
          summary: "The volume of node {{ $labels.namespace }}/{{ $labels.node }} has {{ $value | humanizePercentage }} left"
          description: "A node that cannot write halts its groups. Raise spec.storage.size of the node. See docs/reference/alerts.md#althingdiskfull"
      - alert: AlthingNotBackedUp
        expr: max by (namespace, kind, name) (althing_object_condition{type=~"KeysBackedUp|LedgersBackedUp"}) == 0
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.kind }} {{ $labels.namespace }}/{{ $labels.name }} is not backed up"
          description: "Its backups fail, are overdue or have not begun. `kubectl althing doctor -n {{ $labels.namespace }}` names the cause. See docs/reference/alerts.md#althingnotbackedup"
      - alert: AlthingBackupOverdue
        expr: |
          max by (namespace, consortium, agency, node, group) (althing_backup_unsaved_age_seconds)
            > 2 * max by (namespace, consortium, agency, node, group) (althing_backup_interval_seconds)
        for: 15m
        labels:
          severity: warning
        annotations:
          reason: BackupOverdue
          summary: "Node {{ $labels.namespace }}/{{ $labels.node }} has not backed up the newest transactions of group {{ $labels.group }}"
          description: "Its target is unreachable or full, its Secret is wrong, or its first backup is not complete. `kubectl althing doctor -n {{ $labels.namespace }}` says which. See docs/reference/alerts.md#althingbackupoverdue"
      - alert: AlthingDataKeyFailing
        expr: max by (namespace, consortium, agency, node) (althing_encryption_key_failing) == 1
        for: 10m
        labels:
          severity: warning
        annotations:
          reason: DataKeyAtRisk
          summary: "Node {{ $labels.namespace }}/{{ $labels.node }} cannot use the key that wraps its data key"
          description: "The node waits for its data key, or would after a restart. `kubectl althing doctor -n {{ $labels.namespace }} node/{{ $labels.node }}` names the cause. See docs/reference/alerts.md#althingdatakeyfailing"

  - name: althing-stores
    rules:
      - alert: AlthingStoreUnavailable
        expr: max by (namespace, consortium, agency, node, group) (althing_store_state{state=~"unreachable|refused"}) == 1
        for: 2m
        labels:
          severity: critical
        annotations:
          reason: StoreUnavailable
          summary: "Node {{ $labels.namespace }}/{{ $labels.node }} cannot use the database of group {{ $labels.group }}"
          description: "The server is unreachable or full, or its credentials, settings or contents are refused. The node neither votes nor commits until that ends. `kubectl althing doctor -n {{ $labels.namespace }} node/{{ $labels.node }}` says which. See docs/reference/alerts.md#althingstoreunavailable"
      - alert: AlthingStoreSlow
        expr: max by (namespace, consortium, agency, node, group) (avg_over_time(althing_store_state{state="slow"}[10m])) > 0.5
        for: 5m
        labels:
          severity: warning
        annotations:
          reason: StoreSlow
          summary: "The database of {{ $labels.namespace }}/{{ $labels.node }} is slow for group {{ $labels.group }}"
          description: "Every vote and block waits for it, so the node delays the rounds that need it. Check the server's disks, its standbys and the network link to it. See docs/reference/alerts.md#althingstoreslow"
      - alert: AlthingStoreFenced
        expr: max by (namespace, consortium, agency, node, group) (althing_store_state{state="fenced"}) == 1
        for: 2m
        labels:
          severity: critical
        annotations:
          reason: Fenced
          summary: "Another process has claimed the database of {{ $labels.namespace }}/{{ $labels.node }}, group {{ $labels.group }}"
          description: "This one neither votes nor commits, and is not replaced automatically. Find the other process that has the node's key, and end one of the two. See docs/reference/alerts.md#althingstorefenced"
      - alert: AlthingStoreCopyStalled
        expr: |
          max by (namespace, consortium, agency, node, group) (althing_store_state{state=~"takingOver|movingIn|movingOut"}) == 1
          and max by (namespace, consortium, agency, node, group) (changes(althing_store_copied_percent[5m])) == 0
        for: 25m
        labels:
          severity: warning
        annotations:
          summary: "Node {{ $labels.namespace }}/{{ $labels.node }} makes no progress in copying group {{ $labels.group }}"
          description: "A takeover or a move has not gained a percent in half an hour. Keep both its volume and its database. `kubectl althing doctor -n {{ $labels.namespace }} node/{{ $labels.node }}` shows how far it is. See docs/reference/alerts.md#althingstorecopystalled"
      - alert: AlthingSealersShareStore
        expr: |
          count by (consortium, group, server_id) (
            max by (namespace, consortium, node, group, server_id) (althing_store_info{server_id!=""})
            and on (namespace, node, group) althing_sealing == 1
            unless on (namespace, node, group) althing_store_state{state="movedOut"} == 1
          ) > on (consortium, group) group_left clamp_min(max by (consortium, group) (althing_sealers - althing_quorum), 1)
        for: 15m
        labels:
          severity: warning
        annotations:
          reason: SealersShareStore
          summary: "{{ $value }} sealers of group {{ $labels.group }} of {{ $labels.consortium }} use one database server"
          description: "That is more than the group can lose, so it stops when that server does. Give the sealers servers of their own. See docs/reference/alerts.md#althingsealerssharestore"

  - name: althing-links
    rules:
      - alert: AlthingLinkStopped
        expr: |
          max by (namespace, group, peer_chain_id) (althing_link_frozen) == 1
          or max by (namespace, group, peer_chain_id) (althing_link_expiry_seconds) < time()
        for: 5m
        labels:
          severity: critical
        annotations:
          reason: LinkStopped
          summary: "The link of group {{ $labels.group }} in {{ $labels.namespace }} to chain {{ $labels.peer_chain_id }} is frozen or has expired"
          description: "No message arrives until the committee votes. `kubectl althing doctor -n {{ $labels.namespace }}` has the details. See docs/reference/alerts.md#althinglinkstopped"
      - alert: AlthingLinkNotRelayed
        expr: |
          time() - max by (namespace, group, peer_chain_id) (althing_link_backlog_since_seconds > 0) > 300
          or time() - max by (namespace, group, peer_chain_id) (althing_link_renewed_seconds) > 2 * 86400
          or max by (namespace, group, peer_chain_id) (althing_link_expiry_seconds + althing_link_renewed_seconds) / 2 < time()
        for: 5m
        labels:
          severity: warning
        annotations:
          reason: LinkNotRelayed
          summary: "The link of group {{ $labels.group }} in {{ $labels.namespace }} to chain {{ $labels.peer_chain_id }} does not move"
          description: "Its messages wait, and it will expire. `kubectl althing doctor -n {{ $labels.namespace }}` has the details. See docs/reference/alerts.md#althinglinknotrelayed"
  - name: althing-bridges
    rules:
      - alert: AlthingBridgeDeficit
        expr: max by (namespace, bridge) (althing_bridge_problem{cause="Deficit"}) == 1
        labels:
          severity: critical
        annotations:
          reason: Deficit
          summary: "Bridge {{ $labels.namespace }}/{{ $labels.bridge }} has less locked than it owes"
          description: "Its agents have stopped signing. Call the other agencies. `kubectl althing doctor -n {{ $labels.namespace }} bridge/{{ $labels.bridge }}` has the sums. See docs/reference/alerts.md#althingbridgedeficit"
      - alert: AlthingBridgeAgentStopped
        expr: max by (namespace, bridge, agency, cause) (althing_bridge_problem{cause=~"Unreconciled|UnsafeGroup|WrongContracts|BadConfig|WrongChain|EndpointsDisagree|Unreachable|SignerUnavailable"}) == 1
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "The agent of {{ $labels.agency }} for bridge {{ $labels.namespace }}/{{ $labels.bridge }} signs nothing: {{ $labels.cause }}"
          description: "Transfers wait once too few agents sign. `kubectl althing doctor -n {{ $labels.namespace }} bridge/{{ $labels.bridge }}` says what to do. See docs/reference/alerts.md#althingbridgeagentstopped"
      - alert: AlthingBridgeAgentDown
        expr: max by (namespace, pod) (up{job="althing-bridge"}) == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          reason: AgentDown
          summary: "The agent in pod {{ $labels.namespace }}/{{ $labels.pod }} does not answer"
          description: "Transfers wait once too few agents sign. `kubectl -n {{ $labels.namespace }} describe pod {{ $labels.pod }}` shows its state. See docs/reference/alerts.md#althingbridgeagentdown"
      - alert: AlthingBridgeAgentWithoutGas
        expr: max by (namespace, bridge, agency) (althing_bridge_problem{cause="NoGas"}) == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          reason: NoGas
          summary: "The agent of {{ $labels.agency }} for bridge {{ $labels.namespace }}/{{ $labels.bridge }} cannot pay for gas"
          description: "It signs, and leaves the delivery of withdrawals to others. Send coins of the foreign chain to its account, which is in status.signers of the Bridge. See docs/reference/alerts.md#althingbridgeagentwithoutgas"
      - alert: AlthingBridgeTransfersStuck
        expr: max by (namespace, bridge) (althing_bridge_longest_wait_seconds) > 1800
        for: 5m
        labels:
          severity: warning
        annotations:
          reason: TransfersStuck
          summary: "A final transfer of bridge {{ $labels.namespace }}/{{ $labels.bridge }} has waited for over half an hour"
          description: "It lacks signatures, or its destination refuses it. `kubectl althing bridge status -n {{ $labels.namespace }} --bridge {{ $labels.bridge }}` says which. See docs/reference/alerts.md#althingbridgetransfersstuck"
      - alert: AlthingBridgeFalseSignature
        expr: max by (namespace, bridge) (althing_bridge_problem{cause="FalseSignature"}) == 1
        labels:
          severity: critical
        annotations:
          reason: FalseSignature
          summary: "A signer of bridge {{ $labels.namespace }}/{{ $labels.bridge }} has signed something false"
          description: "Its key may be stolen. Nothing is lost while fewer signers than the threshold do so. The condition Disturbed of the Bridge names the signer. See docs/reference/alerts.md#althingbridgefalsesignature"

  - name: althing-operator
    rules:
      - alert: AlthingOperatorDown
        expr: absent(up{job="althing-operator"} == 1)
        for: 5m
        labels:
          severity: warning
        annotations:
          reason: NoOperator
          summary: "No Althing operator answers"
          description: "Ledgers keep running without it. Nothing is renewed, repaired, upgraded or voted on meanwhile. `kubectl get deployments,pods -A -l app.kubernetes.io/name=althing-operator` shows its state. See docs/reference/alerts.md#althingoperatordown"
      - alert: AlthingNamespaceWithoutOperator
        expr: |
          count by (namespace) (up{job="althing-node"})
          unless on (namespace) althing_object_condition
          and on () up{job="althing-operator"} == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          reason: NoOperator
          summary: "No operator reconciles the nodes of {{ $labels.namespace }}"
          description: "Its ledgers keep running; nothing is renewed, repaired or voted on. `kubectl get deployments -A -l app.kubernetes.io/name=althing-operator` lists the operators: one must be ready, watch this namespace, have its Role here, and run in the namespace that ConfigMap althing.operator names. See docs/reference/alerts.md#althingnamespacewithoutoperator"
      - alert: AlthingOperatorNotLeading
        expr: sum by (namespace) (althing_leader) == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "No operator in {{ $labels.namespace }} holds the Lease"
          description: "Nothing is renewed or repaired. `kubectl -n {{ $labels.namespace }} logs -l app.kubernetes.io/name=althing-operator` says why the Lease cannot be taken, such as a missing right. See docs/reference/alerts.md#althingoperatornotleading"
      - alert: AlthingReconcileErrors
        expr: sum by (kind, reason) (rate(althing_reconcile_errors_total[10m])) > 0
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: "The operator keeps failing on {{ $labels.kind }}: {{ $labels.reason }}"
          description: "`kubectl althing doctor -A` names the objects and the refusal. The operator tries again within five minutes once the cause is gone. See docs/reference/alerts.md#althingreconcileerrors"
      - alert: AlthingObjectStalled
        expr: max by (namespace, kind, name) (althing_object_condition{type="Stalled"}) == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.kind }} {{ $labels.namespace }}/{{ $labels.name }} is stalled: its manifest must change"
          description: "`kubectl -n {{ $labels.namespace }} describe {{ $labels.kind }}.althing.dev {{ $labels.name }}` says why and what to do. See docs/reference/alerts.md#althingobjectstalled"
      - alert: AlthingObjectNotReady
        expr: |
          max by (namespace, kind, name) (althing_object_condition{type="Ready"}) == 0
          unless on (namespace, kind, name) althing_object_condition{type="Stalled"} == 1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.kind }} {{ $labels.namespace }}/{{ $labels.name }} has not been ready for 15 minutes"
          description: "`kubectl -n {{ $labels.namespace }} describe {{ $labels.kind }}.althing.dev {{ $labels.name }}` says what it waits for. See docs/reference/alerts.md#althingobjectnotready"
      - alert: AlthingUpgradeStopped
        expr: max by (namespace, node) (althing_disruption_blocked{rule="UpgradeStopped"}) == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          reason: UpgradeStopped
          summary: "An upgrade has stopped before {{ $labels.namespace }}/{{ $labels.node }}"
          description: "The new image has crashed on another node. `kubectl althing doctor -n {{ $labels.namespace }} {{ $labels.node }}` names it and the way back. See docs/reference/alerts.md#althingupgradestopped"
      - alert: AlthingRestartBlocked
        expr: max by (namespace, node, rule) (althing_disruption_blocked) == 1
        for: 1h
        labels:
          severity: warning
        annotations:
          reason: DisruptionBlocked
          summary: "A restart of {{ $labels.namespace }}/{{ $labels.node }} has waited for an hour: {{ $labels.rule }}"
          description: "`kubectl althing doctor -n {{ $labels.namespace }} {{ $labels.node }}` says what would unblock it. A group that tolerates no fault needs spec.local.pauseUntil. See docs/reference/alerts.md#althingrestartblocked"
