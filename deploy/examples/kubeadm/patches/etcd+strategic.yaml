# kubeadm applies this to the manifest that it writes for etcd. Only the image changes.
spec:
  containers:
  - name: etcd
    image: localhost/keelson:0.7.0
