#!/bin/sh
# Runs as root in new mount and PID namespaces. It builds a root file system in memory
# that has only the system's programs. Then it runs GIT_SCRIPT there as an unprivileged user, and with
# arguments (Node, the program and its socket) also the program. Root executes nothing from that file system.
set -eu
umask 0
# If memory runs out, the kernel is to kill this before any application.
echo 1000 >/proc/self/oom_score_adj
mount --no-mtab -t tmpfs -o "nosuid,nodev,mode=777,size=$BYTES_MAX,nr_inodes=$FILES_MAX,X-mount.mkdir" git root
cd root

mkdir -p etc dev tmp .flotilla/empty
bind() {
  if [ -d "$1" ]; then options=,X-mount.mkdir=0777; elif [ -e "$1" ]; then options='' && : >".$1"; else return 0; fi
  echo "$1 .$1 none bind,ro$options" >>.flotilla/mounts
}
for path in /bin /lib /lib64 /usr/bin /usr/lib /usr/lib64 /usr/libexec /etc/ld.so.cache /dev/null /dev/urandom \
  /etc/ssl/certs /etc/pki/tls/certs /etc/pki/ca-trust /etc/crypto-policies /usr/share/crypto-policies; do
  bind "$path"
done
mount --no-mtab --all --fstab .flotilla/mounts
if [ $# -gt 0 ]; then
  for name in node program.cjs api.sock; do
    : >".flotilla/$name"
    mount --no-mtab --bind -o ro "$1" ".flotilla/$name"
    shift
  done
  has_program=true
fi

echo "git:x:$USER_ID:$USER_ID::/root:/bin/sh" >etc/passwd
cp /etc/hosts /etc/resolv.conf etc 2>/dev/null || true

umask 022
# shellcheck disable=SC3045 # Every shell of Linux can limit the memory, in KiB.
ulimit -d 1572864
as_user="--root=. --setuid=$USER_ID --setgid=$USER_ID"
# shellcheck disable=SC2086 # These are several options.
unshare $as_user /bin/sh -c "$GIT_SCRIPT" </dev/null
[ -n "${has_program-}" ] || exit 0
# shellcheck disable=SC2086
env -i "$(command -v unshare)" --net $as_user /.flotilla/node --max-old-space-size=512 /.flotilla/program.cjs 3<&- 4<&-
