{{/* What the pods of the servers and of the restore Jobs have in common. */}}

{{/* Takes (list ROOT COMPONENT). */}}
{{- define "keelson.podMetadata" -}}
{{- $root := first . -}}
labels:
  {{- include "keelson.selector" $root | nindent 2 }}
  app.kubernetes.io/component: {{ last . }}
  {{- with $root.Values.podLabels }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
annotations:
  {{- merge (dict "kubectl.kubernetes.io/default-container" "keelson") $root.Values.podAnnotations | toYaml | nindent 2 }}
{{- end -}}

{{/* Takes (list ROOT COMPONENT). */}}
{{- define "keelson.affinity" -}}
{{- $root := first . -}}
{{- $affinity := deepCopy $root.Values.affinity -}}
{{- $labels := set (include "keelson.selector" $root | fromYaml) "app.kubernetes.io/component" (last .) -}}
{{- $term := dict "topologyKey" $root.Values.antiAffinity.topologyKey "labelSelector" (dict "matchLabels" $labels) -}}
{{- if eq $root.Values.antiAffinity.mode "required" -}}
{{- $_ := set $affinity "podAntiAffinity" (dict "requiredDuringSchedulingIgnoredDuringExecution" (list $term)) -}}
{{- else if eq $root.Values.antiAffinity.mode "preferred" -}}
{{- $weighted := dict "weight" 100 "podAffinityTerm" $term -}}
{{- $_ := set $affinity "podAntiAffinity" (dict "preferredDuringSchedulingIgnoredDuringExecution" (list $weighted)) -}}
{{- end -}}
{{- toYaml $affinity -}}
{{- end -}}

{{/* All fields of a pod's spec but its containers and volumes. Takes (list ROOT COMPONENT). */}}
{{- define "keelson.podSettings" -}}
{{- $root := first . -}}
{{- $values := $root.Values -}}
serviceAccountName: {{ include "keelson.serviceAccount" $root | quote }}
automountServiceAccountToken: false
{{- /* A Service named etcd would add ETCD_* variables, which the server reads as its flags. */}}
enableServiceLinks: false
terminationGracePeriodSeconds: {{ int $values.terminationGracePeriodSeconds }}
securityContext: {{- toYaml $values.podSecurityContext | nindent 2 }}
affinity: {{- include "keelson.affinity" . | nindent 2 }}
{{- range $field := list "priorityClassName" "nodeSelector" "tolerations" "topologySpreadConstraints" }}
{{- with get $values $field }}
{{ dict $field . | toYaml }}
{{- end }}
{{- end }}
{{- with $values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- with $values.extraContainers }}
initContainers:
  {{- range . }}
  {{- $defaults := dict "restartPolicy" "Always" "securityContext" $values.securityContext }}
  - {{ mergeOverwrite (deepCopy $defaults) (deepCopy .) | toYaml | nindent 4 | trim }}
  {{- end }}
{{- end }}
{{- end -}}

{{/* All fields of the container but its arguments, variables, mounts, ports and probes. */}}
{{- define "keelson.container" -}}
name: keelson
image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext: {{- toYaml .Values.securityContext | nindent 2 }}
resources: {{- toYaml .Values.resources | nindent 2 }}
{{- with .Values.backup.credentialsSecret }}
envFrom:
  - secretRef:
      name: {{ quote . }}
{{- end }}
{{- end -}}

{{- define "keelson.env" -}}
{{- with .Values.backup.webIdentity.roleArn }}
- name: AWS_ROLE_ARN
  value: {{ quote . }}
- name: AWS_WEB_IDENTITY_TOKEN_FILE
  value: /etc/keelson/web-identity/token
{{- end }}
{{- if .Values.backup.caSecret }}
- name: AWS_CA_BUNDLE
  value: /etc/keelson/backup-ca/ca.crt
{{- end }}
{{- with .Values.extraEnv }}
{{ toYaml . }}
{{- end }}
{{- end -}}

{{- define "keelson.databaseURL" -}}
secretKeyRef:
  name: {{ quote (get .Values .Values.backend).urlSecret }}
  key: {{ quote (get .Values .Values.backend).urlKey }}
{{- end -}}

{{/*
The Secrets of a pod, by their directory under /etc/keelson. Takes (list ROOT COMPONENT).
They are mounted as directories, because the kubelet never updates a file that is mounted with subPath.
*/}}
{{- define "keelson.secrets" -}}
{{- $root := first . -}}
{{- $values := $root.Values -}}
{{- $database := get $values $values.backend -}}
{{- $all := dict (print $values.backend "-ca") $database.caSecret (print $values.backend "-client") $database.clientCertSecret -}}
{{- $_ := set $all "encryption" $values.encryption.secretName -}}
{{- $_ = set $all "backup-ca" $values.backup.caSecret -}}
{{- if eq (last .) "server" -}}
{{- $_ := set $all "server-tls" (include "keelson.serverSecret" $root) -}}
{{- $_ = set $all "peer-tls" (include "keelson.peerSecret" $root) -}}
{{- end -}}
{{- range $directory, $secret := $all }}
{{- if $secret }}
{{ $directory }}: {{ quote $secret }}
{{- end }}
{{- end }}
{{- end -}}

{{/* Takes (list ROOT COMPONENT). */}}
{{- define "keelson.volumeMounts" -}}
{{- $values := (first .).Values -}}
- {name: data, mountPath: /var/lib/keelson}
- {name: tmp, mountPath: /tmp}
{{- range $directory, $_ := include "keelson.secrets" . | fromYaml }}
- {name: {{ $directory }}, mountPath: /etc/keelson/{{ $directory }}, readOnly: true}
{{- end }}
{{- if $values.backup.existingClaim }}
- {name: backup, mountPath: /var/backups}
{{- end }}
{{- if $values.backup.webIdentity.roleArn }}
- {name: web-identity, mountPath: /etc/keelson/web-identity, readOnly: true}
{{- end }}
{{- with $values.extraVolumeMounts }}
{{ toYaml . }}
{{- end }}
{{- end -}}

{{/* All volumes but the native backend's data. Takes (list ROOT COMPONENT). */}}
{{- define "keelson.volumes" -}}
{{- $values := (first .).Values -}}
- {name: tmp, emptyDir: {}}
{{- if ne $values.backend "native" }}
- {name: data, emptyDir: {}}
{{- end }}
{{- range $directory, $secret := include "keelson.secrets" . | fromYaml }}
- name: {{ $directory }}
  secret:
    secretName: {{ quote $secret }}
    defaultMode: 288  # 0440: readable through fsGroup
{{- end }}
{{- with $values.backup.existingClaim }}
- name: backup
  persistentVolumeClaim:
    claimName: {{ quote . }}
{{- end }}
{{- if $values.backup.webIdentity.roleArn }}
- name: web-identity
  projected:
    sources:
      - serviceAccountToken:
          audience: {{ quote $values.backup.webIdentity.audience }}
          path: token
{{- end }}
{{- with $values.extraVolumes }}
{{ toYaml . }}
{{- end }}
{{- end -}}

{{- define "keelson.claimSpec" -}}
accessModes: [ReadWriteOnce]
resources:
  requests:
    storage: {{ quote .Values.native.storage.size }}
{{- with .Values.native.storage.className }}
storageClassName: {{ quote . }}
{{- end }}
{{- end -}}

{{/* The flags that the server and `keelson restore` share. */}}
{{- define "keelson.storeArgs" -}}
{{- if ne .Values.backend "native" }}
- --backend-schema={{ (get .Values .Values.backend).schema }}
{{- end }}
{{- if .Values.encryption.secretName }}
- --encryption-config=/etc/keelson/encryption/{{ .Values.encryption.key }}
{{- with .Values.encryption.prefix }}
- {{ printf "--encryption-prefix=%s" . | quote }}
{{- end }}
{{- end }}
{{- end -}}
