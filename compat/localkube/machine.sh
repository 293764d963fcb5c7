#!/usr/bin/env bash
# The first process in the namespaces of a machine. It makes ROOT the root directory, and then waits. Of the host's
# files, the machine sees only /usr, the tools and SHARED, and it can write only to the last.
# usage: machine.sh NAME ROOT TOOLS SHARED [CONTROLLERS...]    (those of each cgroup v1 hierarchy; none on v2)
set -euo pipefail
name=$1 root=$2 tools=$3 shared=$4
shift 4

bind_read_only() { mount --bind "$1" "$2" && mount -o remount,bind,ro "$2"; }

mount --bind "$root" "$root"
cd "$root"
mkdir -p dev etc mnt/shared opt/bin proc root run sys tmp usr var/lib var/log
for directory in bin sbin lib lib64; do ln -s "usr/$directory" "$directory"; done
ln -s ../run var/run
bind_read_only /usr usr
bind_read_only "$tools" opt/bin
mount --bind "$shared" mnt/shared
mount -t tmpfs tmpfs usr/libexec  # Kubernetes creates its directory of volume plugins there
mount -t tmpfs tmpfs run
cp -a /etc/alternatives etc/
cp -L /etc/{group,ld.so.cache,os-release,passwd} etc/
tr -d - </proc/sys/kernel/random/uuid >etc/machine-id
echo "127.0.0.1 localhost" >etc/hosts
: >etc/resolv.conf

mount -t tmpfs -o mode=755 tmpfs dev
cp -a /dev/{full,null,random,tty,urandom,zero} dev/
mkdir dev/pts dev/shm
mount -t devpts -o newinstance,ptmxmode=666 devpts dev/pts
ln -s pts/ptmx dev/ptmx
ln -s /proc/self/fd dev/fd
ln -s null dev/kmsg

mount -t proc proc proc
echo "$name" >proc/sys/kernel/hostname
echo 1 >proc/sys/net/ipv4/ip_forward
# Only the network's sysctls belong to the machine. The kubelet insists on these values of the host's, so it reads files.
mount --bind proc/sys proc/sys
mount --bind proc/sys/net proc/sys/net
mount -o remount,bind,ro proc/sys
for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
  kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
  file=$(mktemp -p run)
  echo "${setting#*=}" >"$file"
  mount --bind "$file" "proc/sys/${setting%=*}"
done

mount -t sysfs -o ro sysfs sys
if [ $# -eq 0 ]; then
  mount -t cgroup2 cgroup2 sys/fs/cgroup
else
  mount -t tmpfs -o mode=755 tmpfs sys/fs/cgroup
  for controllers in "$@"; do
    directory=${controllers#name=}
    mkdir "sys/fs/cgroup/$directory"
    mount -t cgroup -o "$controllers" cgroup "sys/fs/cgroup/$directory"
    [[ $controllers != *,* ]] || for link in ${controllers//,/ }; do ln -s "$directory" "sys/fs/cgroup/$link"; done
  done
fi

mkdir host
pivot_root . host
umount --lazy /host
rmdir /host
mount --make-rshared /
touch /ready
exec /opt/bin/pause
