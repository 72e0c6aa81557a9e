crds:
  # Uninstalling the chart keeps the definitions, and with them every Consortium, Agency, Group and Node.
  keep: true
  # More annotations of the definitions.
  annotations: {}

admissionPolicies:
  # Refuse to delete live Nodes and Groups, definitions, and what is labelled althing.dev/keep, unless it is annotated althing.dev/allow-delete.
  enabled: true

userRoles:
  # ClusterRoles for people: althing-view and althing-edit extend view and edit; althing-governance is bound by hand.
  enabled: true

# More labels of everything here.
commonLabels: {}
