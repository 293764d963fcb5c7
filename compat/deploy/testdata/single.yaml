replicas: 1
fullnameOverride: a-name-that-is-too-long-for-the-labels-of-a-statefulset-or-a-job
antiAffinity: {mode: none}
serviceAccount: {create: false}
tls:
  client: {secretName: server, clientCertAuth: false, allowAnyPod: true}
  peer: {secretName: peer}
backup: {existingClaim: backups, retentionCount: 1000000}
