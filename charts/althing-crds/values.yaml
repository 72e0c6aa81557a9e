crds:
  # Uninstalling the chart keeps the definitions, and with them every Consortium, Agency, Group and Node.
  keep: true
  # More annotations of the definitions.
  annotations: {}

admissionPolicies:
  # Refuse to delete manifests that are in use, keys, ledgers and the definitions, until a person allows it (docs/guides/install.md).
  # They also guard governance fields and refuse malformed objects. An operator that tenants share needs them (docs/reference/security.md).
  enabled: true

userRoles:
  # ClusterRoles for people: althing-view and althing-edit extend view and edit; althing-governance is bound by hand. Shared web consoles need althing-console.
  enabled: true

# Additional labels of all objects of the chart.
commonLabels: {}
