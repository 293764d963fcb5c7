{{/* The server's flags and pod template. */}}

{{- define "keelson.tlsArgs" -}}
{{- if include "keelson.serverSecret" . }}
- --cert-file=/etc/keelson/server-tls/tls.crt
- --key-file=/etc/keelson/server-tls/tls.key
{{- if .Values.tls.client.clientCertAuth }}
- --client-cert-auth
- --trusted-ca-file=/etc/keelson/server-tls/ca.crt
{{- end }}
{{- end }}
{{- if include "keelson.peerSecret" . }}
- --peer-cert-file=/etc/keelson/peer-tls/tls.crt
- --peer-key-file=/etc/keelson/peer-tls/tls.key
- --peer-client-cert-auth
- --peer-trusted-ca-file=/etc/keelson/peer-tls/ca.crt
{{- /*
All members share one certificate, so it is valid for the first member's name, and a client's is not.
That check replaces the one of the source address, which DNS fails for a while after a pod has moved.
*/}}
- --peer-cert-allowed-hostname={{ include "keelson.fullname" . }}-0.{{ include "keelson.memberDomain" . }}
- --peer-skip-client-san-verification
{{- end }}
{{- end -}}

{{- define "keelson.backendArgs" -}}
- --backend={{ .Values.backend }}
{{- if eq .Values.backend "native" }}
- --advertise-client-urls={{ include "keelson.clientScheme" . }}://$(POD_NAME).{{ include "keelson.memberDomain" . }}:2379
- --listen-peer-urls={{ include "keelson.peerScheme" . }}://0.0.0.0:2380
- --initial-advertise-peer-urls={{ include "keelson.peerURL" (list . "$(POD_NAME)") }}
- --initial-cluster-token={{ include "keelson.serviceHost" . }}
{{- else }}
{{- /* The pods of a Deployment have no names that a certificate could list. */}}
- --advertise-client-urls={{ include "keelson.clientScheme" . }}://{{ include "keelson.serviceHost" . }}:2379
{{- if (get .Values .Values.backend).caSecret }}
- --backend-ca-file=/etc/keelson/{{ .Values.backend }}-ca/ca.crt
{{- end }}
{{- if (get .Values .Values.backend).clientCertSecret }}
- --backend-cert-file=/etc/keelson/{{ .Values.backend }}-client/tls.crt
- --backend-key-file=/etc/keelson/{{ .Values.backend }}-client/tls.key
{{- end }}
{{- end }}
{{- end -}}

{{/* All flags but extraArgs. */}}
{{- define "keelson.serverArgs" -}}
- --name=$(POD_NAME)
- --data-dir={{ include "keelson.dataDir" . }}
- --listen-client-urls={{ include "keelson.clientScheme" . }}://0.0.0.0:2379
- --listen-metrics-urls=http://0.0.0.0:2381
{{ include "keelson.backendArgs" . }}
{{- include "keelson.tlsArgs" . }}
{{- include "keelson.storeArgs" . }}
{{- with include "keelson.backupURL" . }}
- {{ printf "--backup-url=%s" . | quote }}
- {{ printf "--backup-schedule=%s" $.Values.backup.schedule | quote }}
- --backup-archive-interval={{ $.Values.backup.archiveInterval }}
- --backup-retention-count={{ int64 $.Values.backup.retentionCount }}
- --backup-retention-age={{ $.Values.backup.retentionAge }}
{{- end }}
{{- if .Values.console.enabled }}
- --listen-console-urls={{ include "keelson.consoleURL" . }}
{{- end }}
{{- end -}}

{{- define "keelson.serverPod" -}}
{{- $server := list . "server" -}}
metadata: {{- include "keelson.podMetadata" $server | nindent 2 }}
spec:
  {{- include "keelson.podSettings" $server | nindent 2 }}
  containers:
    - {{ include "keelson.container" . | nindent 6 | trim }}
      args:
        {{- include "keelson.serverArgs" . | nindent 8 }}
        {{- range .Values.extraArgs }}
        - {{ quote . }}
        {{- end }}
      env:
        - name: POD_NAME
          valueFrom:
            fieldRef: {fieldPath: metadata.name}
        {{- if eq .Values.backend "native" }}
        {{- /* From the ConfigMap, so that a membership change restarts no other member. */}}
        {{- range list "initial-cluster" "initial-cluster-state" }}
        - name: ETCD_{{ . | upper | replace "-" "_" }}
          valueFrom:
            configMapKeyRef: {name: {{ include "keelson.fullname" $ }}, key: {{ . }}}
        {{- end }}
        {{- else }}
        - name: ETCD_BACKEND_URL
          valueFrom: {{- include "keelson.databaseURL" . | nindent 12 }}
        {{- end }}
        {{- include "keelson.env" . | indent 8 }}
      ports:
        - {name: client, containerPort: 2379}
        {{- if eq .Values.backend "native" }}
        - {name: peer, containerPort: 2380}
        {{- end }}
        - {name: metrics, containerPort: 2381}
      {{- range $probe, $path := dict "startup" "/livez" "liveness" "/livez" "readiness" "/readyz" }}
      {{ $probe }}Probe:
        httpGet: {path: {{ $path }}, port: metrics}
        {{- get $.Values.probes $probe | toYaml | nindent 8 }}
      {{- end }}
      {{- $delay := min (int .Values.preStopDelaySeconds) (div (int .Values.terminationGracePeriodSeconds) 2) }}
      {{- /* Older versions reject the sleep action, and the image has no sleep program. */}}
      {{- if and $delay (semverCompare ">=1.30.0-0" .Capabilities.KubeVersion.Version) }}
      lifecycle:
        preStop:
          sleep: {seconds: {{ $delay }}}
      {{- end }}
      volumeMounts: {{- include "keelson.volumeMounts" $server | nindent 8 }}
  volumes: {{- include "keelson.volumes" $server | nindent 4 }}
{{- end -}}
