#!/usr/bin/env bash
# The "etcd" that etcd's tests start. They clear the environment, so the settings are in a file beside this one.
set -eu
dir=${0%/*}
{ read -r server && read -r etcd && read -r backend && read -r database && read -r instances && mapfile -t flags; } <"$dir/settings"

case ${1:-} in
  grpc-proxy | gateway) exec "$etcd" "$@" ;;
  --version) exec "$server" "$@" ;;
esac
: >"$dir/started"
set -- "$@" "${flags[@]}"
case $backend in
  etcd | program) exec "$server" "$@" ;;
  native) exec "$server" "$@" --upgrade-cluster-version ;;
  sqlite | memory) exec "$server" "$@" --backend="$backend" ;;
esac

# On a database server, each data directory stands for one schema.
store=$PWD cluster='' previous='' extra=()
for argument in "$@"; do
  [[ $argument == --* ]] || argument=$previous=$argument
  case $argument in
    --data-dir=*) store=${argument#*=} ;;
    --initial-cluster=*) cluster=${argument#*=} ;;
  esac
  previous=$argument
done
# The members of a cluster have sibling directories, and become instances that share a schema.
if [[ $instances == true && $cluster == *,* ]]; then
  store=${store%/*}
  extra=(--initial-cluster=)
fi
hash=$(sha256sum <<<"$store")
exec "$server" "$@" "${extra[@]}" --backend="$backend" --backend-url="$database" --backend-schema="s${hash:0:32}"
