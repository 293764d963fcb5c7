{{- if and (ne .Values.backend "native") (not .Values.restore.enabled) }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "keelson.fullname" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "keelson.labels" . | nindent 4 }}
spec:
  replicas: {{ int .Values.replicas }}
  strategy:
    type: RollingUpdate
    {{- if eq .Values.antiAffinity.mode "required" }}
    {{- /* An additional pod might find no node. */}}
    rollingUpdate: {maxSurge: 0, maxUnavailable: 1}
    {{- else }}
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
    {{- end }}
  minReadySeconds: 10
  selector:
    matchLabels: {{- include "keelson.serverSelector" . | nindent 6 }}
  template: {{- include "keelson.serverPod" . | nindent 4 }}
{{- end }}
