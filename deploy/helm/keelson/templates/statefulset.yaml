{{- if and (eq .Values.backend "native") (not .Values.restore.enabled) }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "keelson.fullname" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "keelson.labels" . | nindent 4 }}
spec:
  replicas: {{ int .Values.replicas }}
  serviceName: {{ include "keelson.fullname" . }}-headless
  {{- /* No member is ready without a quorum, so they cannot start one after the other. */}}
  podManagementPolicy: Parallel
  {{- /* No minReadySeconds: Kubernetes 1.37 updates all pods at once that are ready, but not yet for that long. */}}
  updateStrategy:
    type: RollingUpdate
  selector:
    matchLabels: {{- include "keelson.serverSelector" . | nindent 6 }}
  template: {{- include "keelson.serverPod" . | nindent 4 }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec: {{- include "keelson.claimSpec" . | nindent 8 }}
{{- end }}
