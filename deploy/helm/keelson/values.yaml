# The guide is docs/operating/helm.md. Every Secret named here must be in the release's namespace.

# native: a Raft cluster in a StatefulSet. postgres or mysql: a Deployment on an existing database.
backend: native
# To change this on a native cluster, follow "Changing the number of members" in the guide.
replicas: 3

image:
  repository: localhost/keelson  # the name that `./dev image` gives it
  tag: ""  # default: the chart's appVersion
  pullPolicy: IfNotPresent
  pullSecrets: []  # names of Secrets

# Name of the objects. Default: the release's name, with -keelson appended unless it contains that.
# On the native backend it cannot change after the installation.
fullnameOverride: ""
clusterDomain: cluster.local

native:
  # What a member with an empty volume does. new: bootstrap a cluster. existing: join one, or exit.
  # auto: new at `helm install`, existing from the first `helm upgrade` on.
  initialClusterState: auto
  # Set to the new value of `replicas` after `etcdctl member add` or `member remove`.
  confirmReplicas: 0
  # Kubernetes does not allow changing these after the installation.
  storage:
    size: 10Gi
    className: ""  # default: the cluster's default class

postgres:
  # Secret with the database's URL, such as postgres://keelson:PASSWORD@db.example.com/keelson.
  # The connection needs TLS, unless the URL has sslmode=disable.
  urlSecret: ""
  urlKey: url
  schema: keelson
  # Secret with ca.crt, which verifies the database's certificate.
  caSecret: ""
  # Secret with tls.crt and tls.key, the client certificate for the database. Requires caSecret.
  clientCertSecret: ""

# The same for MySQL and MariaDB, with a URL such as mysql://keelson:PASSWORD@db.example.com/keelson.
mysql:
  urlSecret: ""
  urlKey: url
  schema: keelson  # the prefix of the tables
  caSecret: ""
  clientCertSecret: ""

# The chart requires certificates on both ports, unless allowAnyPod says otherwise.
# Each Secret holds tls.crt, tls.key and ca.crt. Renewed certificates are used without a restart.
tls:
  client:
    secretName: ""
    # Require client certificates that ca.crt signed. If false, the Secret needs no ca.crt.
    clientCertAuth: true
    # Do without client certificates. Until authentication is enabled, any pod can read and change all data.
    allowAnyPod: false
  peer:
    # Native backend only. It cannot be added or removed after the installation.
    secretName: ""
    # Do without peer TLS. Any pod can then act as a member, which authentication does not prevent.
    allowAnyPod: false
  # Have cert-manager issue the server's, the peers' and one client's certificate instead.
  certManager:
    enabled: false
    issuerRef: {}  # such as {kind: Issuer, name: keelson-ca}. It must provide ca.crt, as a CA issuer does
    duration: 2160h
    extraDnsNames: []  # further names of the server, such as a load balancer's
    extraIpAddresses: []

encryption:
  # Secret with an EncryptionConfiguration. Changes to it are used without a restart.
  secretName: ""
  key: encryption.yaml
  prefix: ""  # the server's --encryption-prefix; default: that flag's

# Set url or existingClaim to enable backups.
backup:
  url: ""  # s3://BUCKET/PREFIX, optionally with ?endpoint=URL&region=REGION
  existingClaim: ""  # a ReadWriteMany PersistentVolumeClaim that all pods share
  # Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. All its keys become environment variables.
  credentialsSecret: ""
  # Secret with ca.crt, for an S3 server whose certificate no public CA has signed.
  caSecret: ""
  # Assume this role with a token of the service account.
  webIdentity:
    roleArn: ""
    audience: sts.amazonaws.com
  schedule: 6h  # a duration such as 6h or 7d, or five cron fields in UTC
  archiveInterval: 5s
  retentionCount: 30  # 0 for no limit
  retentionAge: 168h  # or 7d; 0s for no limit

# While enabled, no server runs, and Jobs restore a backup into the empty volumes or the empty schema.
restore:
  enabled: false
  url: ""  # default: the backup destination. It is read with the credentials under `backup`
  toTime: ""  # RFC 3339, such as "2026-01-31T09:52:00Z"
  toRevision: 0
  extraArgs: []  # further flags of `keelson restore`, such as --timeline=NAME and --bump-revision=N

# The read-only web console, on the pod's loopback address: use `kubectl port-forward POD 2382`.
# It demands the same certificates as the client port.
console:
  enabled: false

service:
  type: ClusterIP
  annotations: {}

# Requires the Prometheus Operator.
serviceMonitor:
  enabled: false
  interval: 15s
  labels: {}

serviceAccount:
  create: true
  name: ""
  annotations: {}

podDisruptionBudget:
  enabled: true

# Keeps the pods on different nodes, or in different zones: required, preferred or none.
antiAffinity:
  mode: required
  topologyKey: kubernetes.io/hostname

# The index and the value cache get 70% of the memory limit. Other values are read from disk.
resources:
  requests:
    cpu: 500m
    memory: 2Gi
  limits:
    memory: 2Gi

# /livez responds while the server loads its data or waits for a quorum, so neither causes a restart.
probes:
  startup: {periodSeconds: 2, timeoutSeconds: 5, failureThreshold: 60}
  liveness: {periodSeconds: 10, timeoutSeconds: 10, failureThreshold: 12}
  readiness: {periodSeconds: 5, timeoutSeconds: 5, failureThreshold: 3}

# A server that stops archives its last changes, and a member also writes a checkpoint of all its data.
terminationGracePeriodSeconds: 90
# A deleted pod serves this much longer, until kube-proxy and load balancers send it no new connections.
# At most half of the grace period is used for it. It needs Kubernetes 1.30.
preStopDelaySeconds: 5

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault

securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]

podAnnotations: {}
podLabels: {}
priorityClassName: ""
nodeSelector: {}
tolerations: []
affinity: {}
topologySpreadConstraints: []

# Further flags of the server, each as --flag or --flag=value.
extraArgs: []
# These four apply to the restore Jobs too.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
# Sidecars, such as a KMS plugin. They start before the server and stop after it.
extraContainers: []
