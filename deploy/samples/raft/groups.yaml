apiVersion: althing.dev/v1alpha1
kind: Group
metadata:
  name: group-1
  namespace: raft
spec:
  consortium: raft
  groupId: 1
  # The genesis is stored in block 0 and cannot change.
  genesis:
    timestamp: "2026-01-01T00:00:00Z"
    # Three sealers tolerate one that stops, and none that lies.
    sealers: [node-0, node-1, node-2]
    consensus:
      type: Raft
      # An empty block after 10 s without transactions. Remove this to keep an idle group at its height.
      heartbeat: 10s
    committee:
      seats:
        - agency: agency-a
          weight: 1
      threshold: 50
