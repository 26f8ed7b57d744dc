#!/bin/sh
# Installs the programs that tests in QEMU need, and runs the given test file. Needs root on Debian.
set -eu
packages="mmdebstrap squashfs-tools dosfstools mtools fdisk zstd systemd qemu-system-x86 qemu-system-arm kmod xz-utils ovmf xorriso
  openssh-client busybox-static iproute2 nftables crun curl btrfs-progs caddy conntrack
  wireguard-tools wireguard-go"
dpkg -s $packages >/dev/null 2>&1 || sh ../../scripts/apt-install.sh $packages
exec vitest run --bail=1 --reporter=verbose "$@"
