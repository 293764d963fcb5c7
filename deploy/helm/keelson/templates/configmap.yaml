{{- include "keelson.checkValues" . }}
{{- include "keelson.checkBackup" . }}
{{- include "keelson.checkExtraFlags" . }}
{{- include "keelson.checkUpgrade" . }}
{{- include "keelson.checkAccess" . }}
{{- /* Members read their bootstrap settings here, and the next upgrade reads what is installed. */ -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "keelson.fullname" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "keelson.labels" . | nindent 4 }}
data:
  backend: {{ .Values.backend }}
  restore-jobs: {{ include "keelson.restoreJobs" . | quote }}
  {{- if eq .Values.backend "native" }}
  {{- $state := .Values.native.initialClusterState }}
  initial-cluster: {{ include "keelson.initialCluster" . | quote }}
  initial-cluster-state: {{ ternary (ternary "new" "existing" .Release.IsInstall) $state (eq $state "auto") }}
  {{- else }}
  schema: {{ (get .Values .Values.backend).schema | quote }}
  {{- end }}
