#!/bin/sh
# Installs the Debian programs that tests compare with, where that can be done: as root, with apt-get.
# Elsewhere the tests that need them say so and are skipped. --list only prints the missing packages.
# --full adds the programs of `npm run test:full`: Docker, a Debian server, OpenStack, Patroni, kube-apiserver
# and the images of real applications.
set -u
missing=""
need() { command -v "$1" >/dev/null 2>&1 || missing="$missing $2"; }
need etcdctl etcd-client
need etcd etcd-server
need crun crun
need runc runc
need catatonit catatonit
need busybox busybox-static
need podman podman
need skopeo skopeo
need umoci umoci
need docker-registry docker-registry
need zstd zstd
need actool appc-spec
need gpg gpg
need gpg-agent gpg-agent
need xz xz-utils
need bzip2 bzip2
need getfattr attr
need ip iproute2
need arping iputils-arping
need nft nftables
need conntrack conntrack
need iptables iptables
need wg wireguard-tools
need wireguard-go wireguard-go
need tini-static tini
need redis-server redis-server
[ -x /usr/sbin/nginx ] || missing="$missing nginx"
ls /usr/lib/postgresql/*/bin/initdb >/dev/null 2>&1 || missing="$missing postgresql"
need systemd-analyze systemd
need dig dnsutils
need ps procps
need dbus-daemon dbus
need h2load nghttp2-client
need openssl openssl
need ssh openssh-client
need caddy caddy
need pebble pebble
need curl curl
need chromium chromium
need mkfs.btrfs btrfs-progs
need zsh zsh
need fish fish
[ "${1:-}" != --full ] || need restic restic
[ "${1:-}" != --full ] || need lego lego
[ "${1:-}" != --full ] || need knotd knot
[ "${1:-}" != --full ] || need sqlite3 sqlite3
[ "${1:-}" != --full ] || need mergerfs mergerfs
[ "${1:-}" != --full ] || need git git
[ -x /usr/sbin/sshd ] || missing="$missing openssh-server"
if [ "${1:-}" = --list ]; then
  echo "$missing"
  exit 0
fi

repository=$(cd "$(dirname "$0")/.." && pwd)
skipped() { echo "could not install $1: the tests that need it are skipped"; }

conda() { sh "$repository/scripts/conda-install.sh" "$@" || skipped "$1"; }
conda docker-compose 5.5.1 docker-compose
conda cosign 3.0.4 cosign
[ "${1:-}" != --full ] || conda caddy 2.11.2 caddy
[ "${1:-}" != --full ] || conda oauth2-proxy 7.15.1 oauth2-proxy
[ "${1:-}" != --full ] || conda rclone 1.73.3 rclone
[ "${1:-}" != --full ] || conda restic 0.18.1 restic
[ "${1:-}" != --full ] || conda kubernetes-server 1.34.3 kube-apiserver

sh "$repository/scripts/unpack-cloud-init.sh" || skipped cloud-init

if [ "$(id -u)" != 0 ] || ! command -v apt-get >/dev/null 2>&1; then
  [ -z "$missing" ] || echo "not installed, so some tests are skipped:$missing"
  exit 0
fi
if [ -n "$missing" ]; then
  echo "installing what tests compare with:$missing"
  sh "$repository/scripts/apt-install.sh" $missing ||
    echo "could not install them: the tests that need them are skipped"
fi
[ "${1:-}" = --full ] || exit 0
command -v patroni >/dev/null 2>&1 || sh "$repository/scripts/apt-install.sh" patroni python3-etcd || skipped Patroni
sh "$repository/scripts/unpack-docker.sh" || skipped Docker
sh "$repository/scripts/unpack-debian-server.sh" || skipped "a Debian server"
sh "$repository/scripts/application-images/build.sh" || skipped "the images of real applications"
sh "$repository/apps/harness/test/openstack/install.sh" || skipped OpenStack
ls /usr/lib/*/faketime >/dev/null 2>&1 || sh "$repository/scripts/apt-install.sh" libfaketime || skipped libfaketime
