#!/bin/sh
# A workload for ./dev swap: the load tool hey creates 3,000 ConfigMaps of 1 KiB, and reads one as often.
set -eu
configmaps=$KUBE_SERVER/api/v1/namespaces/default/configmaps
authorization="Authorization: Bearer $KUBE_TOKEN"
data=$(printf '%01024d' 0)

# load STATUS ARGUMENT...; hey itself succeeds whatever the responses are
load() {
  status=$1
  shift
  hey -h2 -c 10 -H "$authorization" -T application/json "$@" | grep "\[$status\]"
}

load 201 -n 1 -c 1 -m POST -d "{\"metadata\": {\"name\": \"first\"}, \"data\": {\"a\": \"$data\"}}" "$configmaps"
load 201 -n 3000 -m POST -d "{\"metadata\": {\"generateName\": \"load-\"}, \"data\": {\"a\": \"$data\"}}" "$configmaps"
load 200 -n 3000 "$configmaps/first"
