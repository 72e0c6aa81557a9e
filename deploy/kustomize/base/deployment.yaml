apiVersion: apps/v1
kind: Deployment
metadata:
  name: althing-operator
spec:
  replicas: 1
  revisionHistoryLimit: 3
  strategy:
    type: Recreate
  selector:
    matchLabels: {}
  template:
    metadata: {}
    spec:
      serviceAccountName: althing-operator
      automountServiceAccountToken: true
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      # Its own machine may be the one that is lost: it moves after half a minute instead of five.
      tolerations:
        - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
        - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
      # Passes Pod Security "restricted".
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: operator
          image: localhost/althing/operator:0.1.0
          imagePullPolicy: IfNotPresent
          args: [run]
          env:
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  apiVersion: v1
                  fieldPath: metadata.namespace
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  apiVersion: v1
                  fieldPath: metadata.name
            # Set by the overlay; empty means all of them.
            - name: ALTHING_WATCH_NAMESPACES
              value: ""
            # Whether it may read the cluster's machines, to make way for a drain.
            - name: ALTHING_WATCH_MACHINES
              value: "true"
            - name: ALTHING_NODE_IMAGE
              value: localhost/althing/node:0.1.0
            - name: ALTHING_BRIDGE_IMAGE
              value: localhost/althing/bridge:0.1.0
            - name: ALTHING_CONSOLE_IMAGE
              value: localhost/althing/console:0.1.0
            - name: ALTHING_CLUSTER_DOMAIN
              value: cluster.local
            - name: ALTHING_LEADER_ELECTION
              value: "true"
            - name: ALTHING_LISTEN
              value: "[::]:8080"
            - name: ALTHING_LOG
              value: info
            - name: ALTHING_LOG_FORMAT
              value: json
          ports:
            - name: http
              containerPort: 8080
              protocol: TCP
          livenessProbe:
            httpGet:
              path: /livez
              port: http
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet:
              path: /readyz
              port: http
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 3
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          resources:
            requests:
              cpu: 50m
              memory: 128Mi
            limits:
              memory: 512Mi
