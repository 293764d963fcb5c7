#!/bin/sh
# A workload for ./dev swap: it rolls out the Deployment `web` in the namespace `shop` again. The label of the store
# names the variant, RollingUpdate or Recreate.
set -eu
kubectl -n shop patch deployment web --type=json \
  -p "[{\"op\": \"replace\", \"path\": \"/spec/strategy\", \"value\": {\"type\": \"$SWAP_STORE\"}}]"
kubectl -n shop rollout restart deployment web
kubectl -n shop rollout status deployment web --timeout=5m
