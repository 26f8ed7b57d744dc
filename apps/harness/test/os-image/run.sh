#!/bin/sh
# Installs the programs that the test of the OS image needs, and runs it. Needs root on Debian 12.
set -eu
packages="mmdebstrap squashfs-tools dosfstools mtools fdisk zstd systemd qemu-system-x86 ovmf xorriso
  openssh-client busybox-static iproute2 nftables crun curl"
dpkg -s $packages >/dev/null 2>&1 || sh ../../scripts/apt-install.sh $packages
exec vitest run test/os-image/os-image.vm.test.ts --bail=1 --reporter=verbose "$@"
