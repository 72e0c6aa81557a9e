suite: deployment
templates: [deployment.yaml]
release: {name: althing, namespace: althing-system}
tests:
  - it: leaves all user ids to OpenShift
    capabilities:
      apiVersions: [security.openshift.io/v1]
    asserts:
      - notExists: {path: spec.template.spec.securityContext.runAsUser}
      - contains: {path: "spec.template.spec.containers[0].env", content: {name: ALTHING_ASSIGNED_IDS, value: "true"}}
  - it: passes Pod Security restricted as it comes
    asserts:
      - equal: {path: spec.template.spec.securityContext.runAsNonRoot, value: true}
      - equal: {path: spec.template.spec.securityContext.seccompProfile.type, value: RuntimeDefault}
      - equal:
          path: spec.template.spec.containers[0].securityContext
          value: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
      - notExists: {path: spec.template.spec.volumes}
      - notExists: {path: spec.template.spec.hostNetwork}
  - it: leaves a lost machine after 30 seconds
    asserts:
      - contains:
          path: spec.template.spec.tolerations
          content: {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
  - it: has resources
    asserts:
      - exists: {path: "spec.template.spec.containers[0].resources.requests.cpu"}
      - exists: {path: "spec.template.spec.containers[0].resources.requests.memory"}
      - exists: {path: "spec.template.spec.containers[0].resources.limits.memory"}
  - it: is named after the release and labelled as policies of nodes expect
    asserts:
      - equal: {path: metadata.name, value: althing-operator}
      - equal: {path: metadata.namespace, value: althing-system}
      - equal: {path: "spec.template.metadata.labels['app.kubernetes.io/name']", value: althing-operator}
  - it: keeps that label whatever the release is called
    release: {name: ledgers}
    asserts:
      - equal: {path: metadata.name, value: ledgers-operator}
      - equal: {path: "spec.template.metadata.labels['app.kubernetes.io/name']", value: althing-operator}
      - equal: {path: "spec.template.metadata.labels['app.kubernetes.io/instance']", value: ledgers-operator}
  - it: takes a name as it is given
    set: {fullnameOverride: assembly}
    asserts:
      - equal: {path: metadata.name, value: assembly}
  - it: runs the image of the chart's version, and gives nodes theirs
    chart: {appVersion: 1.2.3}
    asserts:
      - equal: {path: "spec.template.spec.containers[0].image", value: "localhost/althing/operator:1.2.3"}
      - contains:
          path: spec.template.spec.containers[0].env
          content: {name: ALTHING_NODE_IMAGE, value: "localhost/althing/node:1.2.3"}
  - it: takes both images from one registry that is set once
    set: {image.registry: registry.example.com/ledgers}
    chart: {appVersion: 1.2.3}
    asserts:
      - equal: {path: "spec.template.spec.containers[0].image", value: "registry.example.com/ledgers/althing/operator:1.2.3"}
      - contains:
          path: spec.template.spec.containers[0].env
          content: {name: ALTHING_NODE_IMAGE, value: "registry.example.com/ledgers/althing/node:1.2.3"}
  - it: prefers digests
    set:
      image.digest: sha256:1111111111111111111111111111111111111111111111111111111111111111
      nodeImage: {registry: other.example.com, tag: "9", digest: "sha256:2222222222222222222222222222222222222222222222222222222222222222"}
    asserts:
      - equal:
          path: spec.template.spec.containers[0].image
          value: localhost/althing/operator@sha256:1111111111111111111111111111111111111111111111111111111111111111
      - contains:
          path: spec.template.spec.containers[0].env
          content: {name: ALTHING_NODE_IMAGE, value: "other.example.com/althing/node@sha256:2222222222222222222222222222222222222222222222222222222222222222"}
  - it: watches all namespaces and the machines
    set: {watch.allNamespaces: true}
    asserts:
      - contains: {path: "spec.template.spec.containers[0].env", content: {name: ALTHING_WATCH_NAMESPACES, value: ""}}
      - contains: {path: "spec.template.spec.containers[0].env", content: {name: ALTHING_WATCH_MACHINES, value: "true"}}
  - it: watches the namespaces it is given, and no machines
    set: {watch.namespaces: [agency-a, agency-b]}
    asserts:
      - contains: {path: "spec.template.spec.containers[0].env", content: {name: ALTHING_WATCH_NAMESPACES, value: "agency-a,agency-b"}}
      - contains: {path: "spec.template.spec.containers[0].env", content: {name: ALTHING_WATCH_MACHINES, value: "false"}}
  - it: watches the machines beside the namespaces it is given
    set: {watch: {namespaces: [agency-a], machines: true}}
    asserts:
      - contains: {path: "spec.template.spec.containers[0].env", content: {name: ALTHING_WATCH_NAMESPACES, value: "agency-a"}}
      - contains: {path: "spec.template.spec.containers[0].env", content: {name: ALTHING_WATCH_MACHINES, value: "true"}}
  - it: watches its own namespace, whichever that is
    release: {namespace: agency-a}
    set: {watch.namespaces: [agency-a]}
    asserts:
      - contains:
          path: spec.template.spec.containers[0].env
          content: {name: ALTHING_WATCH_NAMESPACES, valueFrom: {fieldRef: {apiVersion: v1, fieldPath: metadata.namespace}}}
  - it: is one replica that is replaced
    asserts:
      - equal: {path: spec.replicas, value: 1}
      - equal: {path: spec.strategy, value: {type: Recreate}}
  - it: keeps that when there are several, or going back to one would be refused
    set: {replicas: 2}
    asserts:
      - equal: {path: spec.strategy, value: {type: Recreate}}
  - it: follows a strategy that is given
    set:
      replicas: 2
      strategy: {type: RollingUpdate, rollingUpdate: {maxUnavailable: 0}}
    asserts:
      - equal: {path: spec.strategy.rollingUpdate.maxUnavailable, value: 0}
  - it: refuses several replicas without an election
    set: {replicas: 2, leaderElection.enabled: false}
    asserts:
      - failedTemplate: {errorPattern: "leaderElection.enabled must be true"}
  - it: is probed on its health port
    asserts:
      - equal: {path: "spec.template.spec.containers[0].livenessProbe.httpGet", value: {path: /livez, port: http}}
      - equal: {path: "spec.template.spec.containers[0].readinessProbe.httpGet", value: {path: /readyz, port: http}}
  - it: puts the pod where it is told
    set:
      imagePullSecrets: [{name: registry}]
      priorityClassName: system-cluster-critical
      nodeSelector: {kubernetes.io/os: linux}
      tolerations: [{key: ledgers, operator: Exists}]
      affinity: {podAntiAffinity: {}}
      topologySpreadConstraints: [{maxSkew: 1, topologyKey: zone, whenUnsatisfiable: ScheduleAnyway}]
      podLabels: {team: ledgers}
      podAnnotations: {note: here}
      commonLabels: {cost: "7"}
    asserts:
      - equal: {path: spec.template.spec.imagePullSecrets, value: [{name: registry}]}
      - equal: {path: spec.template.spec.priorityClassName, value: system-cluster-critical}
      - equal: {path: spec.template.spec.nodeSelector, value: {kubernetes.io/os: linux}}
      - equal: {path: "spec.template.spec.tolerations[0].key", value: ledgers}
      - exists: {path: spec.template.spec.affinity.podAntiAffinity}
      - equal: {path: "spec.template.spec.topologySpreadConstraints[0].topologyKey", value: zone}
      - isSubset: {path: spec.template.metadata.labels, content: {team: ledgers, cost: "7"}}
      - equal: {path: spec.template.metadata.annotations.note, value: here}
      - isSubset: {path: metadata.labels, content: {cost: "7"}}
  - it: never lets labels of the user into the selector, which cannot change
    set:
      podLabels: {team: ledgers}
      commonLabels: {cost: "7"}
    asserts:
      - equal:
          path: spec.selector.matchLabels
          value: {app.kubernetes.io/name: althing-operator, app.kubernetes.io/instance: althing-operator}
  - it: passes more environment on
    set:
      extraEnv: [{name: ALTHING_CONCURRENCY, value: "4"}]
    asserts:
      - contains: {path: "spec.template.spec.containers[0].env", content: {name: ALTHING_CONCURRENCY, value: "4"}}
  - it: refuses a value it does not know
    set: {replicaCount: 2}
    asserts:
      - failedTemplate: {errorPattern: "additional properties 'replicaCount' not allowed"}
  - it: refuses a digest that is none
    set: {image.digest: latest}
    asserts:
      - failedTemplate: {errorPattern: "digest"}
  - it: refuses a form of logs that does not exist
    set: {log.format: xml}
    asserts:
      - failedTemplate: {errorPattern: "format"}
