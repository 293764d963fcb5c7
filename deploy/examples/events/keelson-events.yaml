# A static pod for /etc/kubernetes/manifests. It uses the certificate of kubeadm's etcd, because
# kube-apiserver has one CA and one client certificate for all its stores.
apiVersion: v1
kind: Pod
metadata:
  name: keelson-events
  namespace: kube-system
spec:
  hostNetwork: true
  priorityClassName: system-node-critical
  enableServiceLinks: false
  securityContext:
    seccompProfile: {type: RuntimeDefault}
  containers:
  - name: keelson
    image: localhost/keelson:0.7.0
    args:
    - --name=events
    - --data-dir=/var/lib/keelson/events
    - --listen-client-urls=https://127.0.0.1:2479
    - --advertise-client-urls=https://127.0.0.1:2479
    - --listen-peer-urls=https://127.0.0.1:2480
    - --initial-advertise-peer-urls=https://127.0.0.1:2480
    - --listen-metrics-urls=http://127.0.0.1:2481
    - --cert-file=/etc/kubernetes/pki/etcd/server.crt
    - --key-file=/etc/kubernetes/pki/etcd/server.key
    - --client-cert-auth
    - --trusted-ca-file=/etc/kubernetes/pki/etcd/ca.crt
    - --peer-cert-file=/etc/kubernetes/pki/etcd/peer.crt
    - --peer-key-file=/etc/kubernetes/pki/etcd/peer.key
    - --peer-client-cert-auth
    - --peer-trusted-ca-file=/etc/kubernetes/pki/etcd/ca.crt
    - --watch-progress-notify-interval=5s
    resources:
      requests: {cpu: 100m, memory: 256Mi}
      limits: {memory: 1Gi}  # Events may fill 70% of it
    livenessProbe:
      httpGet: {host: 127.0.0.1, port: 2481, path: /livez}
      timeoutSeconds: 10
      failureThreshold: 12
    readinessProbe:
      httpGet: {host: 127.0.0.1, port: 2481, path: /readyz}
      timeoutSeconds: 5
    securityContext:
      allowPrivilegeEscalation: false
      readOnlyRootFilesystem: true
      capabilities: {drop: [ALL]}
    volumeMounts:
    - {name: data, mountPath: /var/lib/keelson}
    - {name: certificates, mountPath: /etc/kubernetes/pki/etcd, readOnly: true}
  volumes:
  - name: data
    hostPath: {path: /var/lib/keelson-events, type: DirectoryOrCreate}
  - name: certificates
    hostPath: {path: /etc/kubernetes/pki/etcd, type: DirectoryOrCreate}
