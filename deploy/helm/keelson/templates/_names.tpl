{{/* Names, labels and URLs. */}}

{{/* At most 42 characters, which leaves room for the suffixes of Jobs and pods. */}}
{{- define "keelson.fullname" -}}
{{- $chart := kebabcase .Chart.Name -}}
{{- $name := ternary .Release.Name (printf "%s-%s" .Release.Name $chart) (contains $chart .Release.Name) -}}
{{- $name = .Values.fullnameOverride | default $name | replace "." "-" -}}
{{- /* Before Kubernetes 1.36, the name of a Service must start with a letter. */ -}}
{{- if regexMatch "^[0-9]" $name -}}
{{- $name = print "keelson-" $name -}}
{{- end -}}
{{- if gt (len $name) 42 -}}
{{- $name = printf "%s-%s" (trunc 35 $name) (sha256sum $name | trunc 6) -}}
{{- end -}}
{{- $name -}}
{{- end -}}

{{/* The chart's name is its alias in a parent chart, so two stores of one release select their own pods. */}}
{{- define "keelson.selector" -}}
app.kubernetes.io/name: {{ .Chart.Name | quote }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{/* Selects the servers, and not the pods of restore Jobs. */}}
{{- define "keelson.serverSelector" -}}
{{ include "keelson.selector" . }}
app.kubernetes.io/component: server
{{- end -}}

{{- define "keelson.labels" -}}
{{ include "keelson.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
{{- end -}}

{{- define "keelson.serviceAccount" -}}
{{- $account := .Values.serviceAccount -}}
{{- $account.name | default (ternary (include "keelson.fullname" .) "default" $account.create) -}}
{{- end -}}

{{/* The Secrets with certificates. Empty without TLS. */}}
{{- define "keelson.serverSecret" -}}
{{- $issued := printf "%s-server-tls" (include "keelson.fullname" .) -}}
{{- ternary $issued .Values.tls.client.secretName .Values.tls.certManager.enabled -}}
{{- end -}}

{{- define "keelson.peerSecret" -}}
{{- if eq .Values.backend "native" -}}
{{- $issued := printf "%s-peer-tls" (include "keelson.fullname" .) -}}
{{- ternary $issued .Values.tls.peer.secretName .Values.tls.certManager.enabled -}}
{{- end -}}
{{- end -}}

{{/* Not empty if the client port demands certificates. */}}
{{- define "keelson.verifiesClients" -}}
{{- if and (include "keelson.serverSecret" .) .Values.tls.client.clientCertAuth }}true{{ end -}}
{{- end -}}

{{- define "keelson.consoleURL" -}}
{{- if include "keelson.verifiesClients" . }}https{{ else }}http{{ end }}://127.0.0.1:2382
{{- end -}}

{{- define "keelson.clientScheme" -}}
{{- if include "keelson.serverSecret" . }}https{{ else }}http{{ end -}}
{{- end -}}

{{- define "keelson.peerScheme" -}}
{{- if include "keelson.peerSecret" . }}https{{ else }}http{{ end -}}
{{- end -}}

{{- define "keelson.serviceHost" -}}
{{ include "keelson.fullname" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{/* A member's host name is POD.DOMAIN. */}}
{{- define "keelson.memberDomain" -}}
{{ include "keelson.fullname" . }}-headless.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{/* Takes (list ROOT POD). */}}
{{- define "keelson.peerURL" -}}
{{- $root := first . -}}
{{ include "keelson.peerScheme" $root }}://{{ last . }}.{{ include "keelson.memberDomain" $root }}:2380
{{- end -}}

{{- define "keelson.initialCluster" -}}
{{- $members := list -}}
{{- range until (int .Values.replicas) -}}
{{- $pod := printf "%s-%d" (include "keelson.fullname" $) . -}}
{{- $members = append $members (printf "%s=%s" $pod (include "keelson.peerURL" (list $ $pod))) -}}
{{- end -}}
{{- join "," $members -}}
{{- end -}}

{{/* Below the mount point, whose lost+found would make the directory non-empty. */}}
{{- define "keelson.dataDir" -}}
/var/lib/keelson/data
{{- end -}}

{{/* Empty without backups. */}}
{{- define "keelson.backupURL" -}}
{{- if .Values.backup.existingClaim }}/var/backups/keelson{{ else }}{{ .Values.backup.url }}{{ end -}}
{{- end -}}

{{/* The restore Jobs' names, separated by spaces. Jobs are immutable, so other values give other names. */}}
{{- define "keelson.restoreJobs" -}}
{{- if .Values.restore.enabled -}}
{{- $hash := list .Values .Chart.Version | toJson | sha256sum | trunc 6 -}}
{{- $names := list -}}
{{- range until (ternary (int .Values.replicas) 1 (eq .Values.backend "native")) -}}
{{- $names = append $names (printf "%s-restore-%s-%d" (include "keelson.fullname" $) $hash .) -}}
{{- end -}}
{{- join " " $names -}}
{{- end -}}
{{- end -}}
