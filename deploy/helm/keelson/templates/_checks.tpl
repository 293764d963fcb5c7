{{/* Rejects contradictory values, and upgrades that would break a running store. */}}

{{- define "keelson.checkValues" -}}
{{- $v := .Values -}}
{{- range $name := list "postgres" "mysql" -}}
  {{- $database := get $v $name | default dict -}}
  {{- if eq $v.backend $name -}}
    {{- if not $database.urlSecret -}}
      {{- fail (printf "backend=%s requires %s.urlSecret, the name of a Secret with the database's URL" $name $name) -}}
    {{- end -}}
    {{- if $v.tls.peer.secretName -}}
      {{- fail "tls.peer.secretName requires backend=native: instances on a database server have no peer connections" -}}
    {{- end -}}
    {{- if and $database.clientCertSecret (not $database.caSecret) -}}
      {{- fail (printf "%s.clientCertSecret requires %s.caSecret, which verifies the database's certificate" $name $name) -}}
    {{- end -}}
  {{- else if or $database.urlSecret $database.caSecret $database.clientCertSecret -}}
    {{- fail (printf "the Secrets under %s require backend=%s" $name $name) -}}
  {{- end -}}
{{- end -}}
{{- if $v.tls.certManager.enabled -}}
  {{- if or $v.tls.client.secretName $v.tls.peer.secretName -}}
    {{- fail "tls.certManager.enabled conflicts with tls.client.secretName and tls.peer.secretName: set one source of certificates" -}}
  {{- end -}}
  {{- if not $v.tls.certManager.issuerRef.name -}}
    {{- fail "tls.certManager.enabled requires tls.certManager.issuerRef.name" -}}
  {{- end -}}
{{- end -}}
{{- if and $v.affinity.podAntiAffinity (ne $v.antiAffinity.mode "none") -}}
  {{- fail "affinity.podAntiAffinity requires antiAffinity.mode=none" -}}
{{- end -}}
{{- range list "name" "instance" "component" -}}
  {{- if hasKey $v.podLabels (print "app.kubernetes.io/" .) -}}
    {{- fail (printf "podLabels must not set app.kubernetes.io/%s, by which the chart selects its pods" .) -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{/* Every pod of the cluster can reach both ports. */}}
{{- define "keelson.checkAccess" -}}
{{- $tls := .Values.tls -}}
{{- $open := list -}}
{{- if not (or (include "keelson.verifiesClients" .) $tls.client.allowAnyPod) -}}
  {{- $open = append $open "without client certificates, any pod can read and change all data: set tls.certManager or tls.client.secretName with tls.client.clientCertAuth, or accept that with tls.client.allowAnyPod=true" -}}
{{- end -}}
{{- if and (eq .Values.backend "native") (not (or (include "keelson.peerSecret" .) $tls.peer.allowAnyPod)) -}}
  {{- $open = append $open "without peer TLS, any pod can act as a member: set tls.certManager or tls.peer.secretName, or accept that with tls.peer.allowAnyPod=true. A release that was installed without peer TLS can only accept it" -}}
{{- end -}}
{{- if $open -}}
  {{- fail (join "\n" $open) -}}
{{- end -}}
{{- end -}}

{{- define "keelson.checkBackup" -}}
{{- $backup := .Values.backup -}}
{{- $restore := .Values.restore -}}
{{- if and $backup.url $backup.existingClaim -}}
  {{- fail "backup.url conflicts with backup.existingClaim: set one destination" -}}
{{- end -}}
{{- if and $backup.url (not (hasPrefix "s3://" $backup.url)) -}}
  {{- fail "backup.url must start with s3://. For a directory, set backup.existingClaim" -}}
{{- end -}}
{{- if and $backup.credentialsSecret $backup.webIdentity.roleArn -}}
  {{- fail "backup.credentialsSecret conflicts with backup.webIdentity.roleArn: set one source of credentials" -}}
{{- end -}}
{{- if and (or $backup.credentialsSecret $backup.webIdentity.roleArn) (not (or $backup.url $restore.url)) -}}
  {{- fail "S3 credentials are set, but backup.url is not: no backups would be taken" -}}
{{- end -}}
{{- if $restore.enabled -}}
  {{- if not (or $restore.url (include "keelson.backupURL" .)) -}}
    {{- fail "restore.enabled requires restore.url, backup.url or backup.existingClaim" -}}
  {{- end -}}
  {{- if and $restore.toTime $restore.toRevision -}}
    {{- fail "restore.toTime conflicts with restore.toRevision: set one" -}}
  {{- end -}}
  {{- if and (eq .Values.backend "native") (gt (int .Values.replicas) 1) (not (or $restore.toTime $restore.toRevision)) -}}
    {{- fail "restore.enabled requires restore.toTime or restore.toRevision, so that all members restore the same data. `keelson backup list` shows the restore points" -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{/* The server would exit on a flag that is also a variable, and a repeated flag would silently win. */}}
{{- define "keelson.checkExtraFlags" -}}
{{- $taken := list "--config-file" "--backend-url" "--initial-cluster" "--initial-cluster-state" -}}
{{- range include "keelson.serverArgs" . | fromYamlArray -}}
  {{- $taken = append $taken (splitList "=" . | first) -}}
{{- end -}}
{{- $extra := dict -}}
{{- range .Values.extraArgs -}}
  {{- $_ := set $extra (splitList "=" . | first) (print "extraArgs: " (splitList "=" . | first)) -}}
{{- end -}}
{{- range .Values.extraEnv -}}
  {{- if hasPrefix "ETCD_" .name -}}
    {{- $flag := trimPrefix "ETCD_" .name | lower | replace "_" "-" | print "--" -}}
    {{- if hasKey $extra $flag -}}
      {{- fail (printf "extraEnv: %s conflicts with %s in extraArgs" .name $flag) -}}
    {{- end -}}
    {{- $_ := set $extra $flag (print "extraEnv: " .name) -}}
  {{- end -}}
{{- end -}}
{{- range $flag, $source := $extra -}}
  {{- if has $flag $taken -}}
    {{- fail (printf "%s conflicts with the flags that the chart sets: use the chart's values instead" $source) -}}
  {{- end -}}
  {{- if and (eq $flag "--force-new-cluster") (gt (int $.Values.replicas) 1) -}}
    {{- fail (printf "%s would make each member a separate cluster: it requires replicas=1" $source) -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{/*
The data of the installed ConfigMap. Its labels find it even if the values would rename it.
`helm template` has no cluster to read, and finds none.
*/}}
{{- define "keelson.installed" -}}
{{- $selector := include "keelson.selector" . | fromYaml -}}
{{- range (lookup "v1" "ConfigMap" .Release.Namespace "").items -}}
  {{- $labels := pick (.metadata.labels | default dict) "app.kubernetes.io/name" "app.kubernetes.io/instance" -}}
  {{- if and (deepEqual $labels $selector) (hasKey (.data | default dict) "restore-jobs") -}}
    {{- toYaml .data | nindent 0 -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{- define "keelson.checkUpgrade" -}}
{{- $old := include "keelson.installed" . | fromYaml -}}
{{- if and .Release.IsUpgrade $old.backend -}}
  {{- $jobs := get $old "restore-jobs" | splitList " " | compact -}}
  {{- if ne $old.backend .Values.backend -}}
    {{- fail (printf "the release has backend=%s, and another backend would not have its data: install a new release" $old.backend) -}}
  {{- end -}}
  {{- if .Values.restore.enabled -}}
    {{- if not $jobs -}}
      {{- fail "restore.enabled would stop the running servers: restore into a new release, or uninstall this one first" -}}
    {{- end -}}
  {{- else -}}
    {{- range $name := $jobs -}}
      {{- with lookup "batch/v1" "Job" $.Release.Namespace $name -}}
        {{- if not (dig "status" "succeeded" 0 .) -}}
          {{- fail (printf "the restore has not succeeded yet: see `kubectl logs job/%s`" $name) -}}
        {{- end -}}
      {{- end -}}
    {{- end -}}
    {{- if eq .Values.backend "native" -}}
      {{- include "keelson.checkMembers" (list . (get $old "initial-cluster" | splitList ",")) -}}
    {{- else if ne $old.schema (get .Values .Values.backend).schema -}}
      {{- fail (printf "the release has %s.schema=%s, and the schema %s would not have its data: set the former, or uninstall the release first" .Values.backend $old.schema (get .Values .Values.backend).schema) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{/* Takes (list ROOT INSTALLED_MEMBERS). */}}
{{- define "keelson.checkMembers" -}}
{{- $root := first . -}}
{{- $old := last . -}}
{{- $new := include "keelson.initialCluster" $root | splitList "," -}}
{{- if ne (first $old) (first $new) -}}
  {{- fail (printf "the members store their peer URLs, so fullnameOverride, peer TLS and clusterDomain cannot change (%s would become %s): restore a backup into a new release" (first $old) (first $new)) -}}
{{- end -}}
{{- if gt (len $new) (add1 (len $old)) -}}
  {{- fail (printf "replicas can grow by one member at a time, from %d to %d" (len $old) (add1 (len $old))) -}}
{{- end -}}
{{- if and (ne (len $new) (len $old)) (ne (len $new) (int $root.Values.native.confirmReplicas)) -}}
  {{- fail (printf "replicas would change from %d to %d, which does not change the Raft membership: run `etcdctl member add` or `member remove` first, then set native.confirmReplicas=%d" (len $old) (len $new) (len $new)) -}}
{{- end -}}
{{- if and (gt (len $new) (len $old)) (eq $root.Values.native.initialClusterState "new") -}}
  {{- fail "an added member must join the cluster: set native.initialClusterState=existing" -}}
{{- end -}}
{{- end -}}
