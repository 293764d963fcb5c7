{{- /*
Jobs restore, and not an init container: that would run at every start, and would fill a lost volume
with old data under the ID of a member that has voted since.
*/}}
{{- $restore := .Values.restore }}
{{- $native := eq .Values.backend "native" }}
{{- $component := list . "restore" }}
{{- range $ordinal, $job := include "keelson.restoreJobs" . | splitList " " | compact }}
{{- $member := printf "%s-%d" (include "keelson.fullname" $) $ordinal }}
{{- if $native }}
---
{{- /* The StatefulSet finds this claim by its name, and so creates none. */}}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-{{ $member }}
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "keelson.serverSelector" $ | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
spec: {{- include "keelson.claimSpec" $ | nindent 2 }}
{{- end }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $job }}
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "keelson.labels" $ | nindent 4 }}
spec:
  backoffLimit: 2
  template:
    metadata: {{- include "keelson.podMetadata" $component | nindent 6 }}
    spec:
      restartPolicy: Never
      {{- include "keelson.podSettings" $component | nindent 6 }}
      containers:
        - {{ include "keelson.container" $ | nindent 10 | trim }}
          args:
            - restore
            - {{ $restore.url | default (include "keelson.backupURL" $) | print "--backup-url=" | quote }}
            {{- with $restore.toTime }}
            - {{ print "--to-time=" . | quote }}
            {{- end }}
            {{- with $restore.toRevision }}
            - --to-revision={{ int64 . }}
            {{- end }}
            {{- if $native }}
            - --to=native:{{ include "keelson.dataDir" $ }}
            - --name={{ $member }}
            - --initial-cluster={{ include "keelson.initialCluster" $ }}
            - --initial-advertise-peer-urls={{ include "keelson.peerURL" (list $ $member) }}
            {{- end }}
            {{- include "keelson.storeArgs" $ | indent 12 }}
            {{- range $restore.extraArgs }}
            - {{ quote . }}
            {{- end }}
          env:
            {{- if not $native }}
            - name: DATABASE_URL
              valueFrom: {{- include "keelson.databaseURL" $ | nindent 16 }}
            - {name: KEELSON_RESTORE_TO, value: "{{ $.Values.backend }}:$(DATABASE_URL)"}
            {{- if eq $.Values.backend "mysql" }}
            {{- if $.Values.mysql.caSecret }}
            - {name: ETCD_BACKEND_CA_FILE, value: /etc/keelson/mysql-ca/ca.crt}
            {{- end }}
            {{- if $.Values.mysql.clientCertSecret }}
            - {name: ETCD_BACKEND_CERT_FILE, value: /etc/keelson/mysql-client/tls.crt}
            - {name: ETCD_BACKEND_KEY_FILE, value: /etc/keelson/mysql-client/tls.key}
            {{- end }}
            {{- end }}
            {{- if $.Values.postgres.caSecret }}
            - {name: PGSSLMODE, value: verify-full}
            - {name: PGSSLROOTCERT, value: /etc/keelson/postgres-ca/ca.crt}
            {{- end }}
            {{- if $.Values.postgres.clientCertSecret }}
            - {name: PGSSLCERT, value: /etc/keelson/postgres-client/tls.crt}
            - {name: PGSSLKEY, value: /etc/keelson/postgres-client/tls.key}
            {{- end }}
            {{- end }}
            {{- include "keelson.env" $ | indent 12 }}
          volumeMounts: {{- include "keelson.volumeMounts" $component | nindent 12 }}
      volumes:
        {{- include "keelson.volumes" $component | nindent 8 }}
        {{- if $native }}
        - name: data
          persistentVolumeClaim:
            claimName: data-{{ $member }}
        {{- end }}
{{- end }}
