apiVersion: v2
name: keelson
description: A storage server for Kubernetes that speaks the etcd v3 API
type: application
version: 0.7.0
appVersion: 0.7.0
kubeVersion: ">=1.29.0-0"  # for sidecar containers
keywords: [etcd, kubernetes, raft, postgresql, mysql, mariadb]
