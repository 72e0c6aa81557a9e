{{- if and (gt (int .Values.replicas) 1) (not .Values.leaderElection.enabled) }}
{{- fail "replicas is above 1, so leaderElection.enabled must be true: two operators that both act undo each other's work" }}
{{- end }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "althing.fullname" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "althing.labels" . | nindent 4 }}
  {{- with .Values.deploymentAnnotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  replicas: {{ .Values.replicas }}
  revisionHistoryLimit: 3
  strategy:
    {{- toYaml .Values.strategy | nindent 4 }}
  selector:
    matchLabels:
      {{- include "althing.selectorLabels" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "althing.selectorLabels" . | nindent 8 }}
        app.kubernetes.io/component: operator
        app.kubernetes.io/part-of: althing
        {{- with mergeOverwrite (deepCopy .Values.commonLabels) .Values.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- with .Values.podAnnotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      serviceAccountName: {{ include "althing.serviceAccountName" . }}
      automountServiceAccountToken: true
      enableServiceLinks: false
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . }}
      {{- end }}
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
      securityContext:
        {{- toYaml .Values.podSecurityContext | nindent 8 }}
      containers:
        - name: operator
          image: {{ include "althing.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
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
            - name: ALTHING_WATCH_NAMESPACES
              {{- if eq (join "," (include "althing.watched" $ | fromJsonArray)) .Release.Namespace }}
              valueFrom:
                fieldRef:
                  apiVersion: v1
                  fieldPath: metadata.namespace
              {{- else }}
              value: {{ join "," (include "althing.watched" $ | fromJsonArray) | quote }}
              {{- end }}
            - name: ALTHING_WATCH_MACHINES
              value: {{ or .Values.watch.allNamespaces .Values.watch.machines | quote }}
            - name: ALTHING_NODE_IMAGE
              value: {{ include "althing.podImage" (list . .Values.nodeImage) }}
            - name: ALTHING_BRIDGE_IMAGE
              value: {{ include "althing.podImage" (list . .Values.bridgeImage) }}
            - name: ALTHING_CONSOLE_IMAGE
              value: {{ include "althing.podImage" (list . .Values.consoleImage) }}
            {{- with .Values.nodeImage.allowed }}
            - name: ALTHING_ALLOWED_IMAGES
              value: {{ join "," . | quote }}
            {{- end }}
            {{- if .Capabilities.APIVersions.Has "security.openshift.io/v1" }}
            - name: ALTHING_ASSIGNED_IDS
              value: "true"
            {{- end }}
            - name: ALTHING_CLUSTER_DOMAIN
              value: {{ .Values.clusterDomain }}
            - name: ALTHING_LEADER_ELECTION
              value: {{ .Values.leaderElection.enabled | quote }}
            - name: ALTHING_LISTEN
              value: "[::]:8080"
            - name: ALTHING_LOG
              value: {{ .Values.log.level }}
            - name: ALTHING_LOG_FORMAT
              value: {{ .Values.log.format }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - name: http
              containerPort: 8080
              protocol: TCP
          livenessProbe:
            httpGet:
              path: /livez
              port: http
            {{- toYaml .Values.livenessProbe | nindent 12 }}
          readinessProbe:
            httpGet:
              path: /readyz
              port: http
            {{- toYaml .Values.readinessProbe | nindent 12 }}
          securityContext:
            {{- toYaml .Values.securityContext | nindent 12 }}
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
      {{- with .Values.nodeSelector }}
      nodeSelector:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.affinity }}
      affinity:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.topologySpreadConstraints }}
      topologySpreadConstraints:
        {{- toYaml . | nindent 8 }}
      {{- end }}
