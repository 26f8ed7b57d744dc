#!/bin/sh
# Installs the few Debian packages with which the demo runs containers, and names them first.
# It does nothing where it cannot install them, or where containers could not run anyway.
set -u
[ "$(id -u)" = 0 ] && command -v apt-get >/dev/null && unshare --mount --net true 2>/dev/null || exit 0

missing=""
need() { command -v "$1" >/dev/null || missing="$missing $2"; }
command -v runc >/dev/null || need crun crun
# With this variable, the dynamic loader lists a program's libraries instead of running it.
[ "$(LD_TRACE_LOADED_OBJECTS=1 busybox echo static 2>/dev/null)" = static ] || missing="$missing busybox-static"
need ip iproute2
need nft nftables
need conntrack conntrack
need mkfs.btrfs btrfs-progs
[ -n "$missing" ] || exit 0

echo "Installing with apt-get the programs that the demo needs:$missing"
sh "$(dirname "$0")/apt-install.sh" $missing || echo "could not install them, so the demo does without"
