#!/bin/sh
# Installs the Debian programs that tests compare with, where that can be done: as root, with apt-get.
# Elsewhere the tests that need them say so and are skipped. --list only prints the missing packages.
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
need zsh zsh
need fish fish
[ -x /usr/sbin/sshd ] || missing="$missing openssh-server"
if [ "${1:-}" = --list ]; then
  echo "$missing"
  exit 0
fi

# Debian 12 has only Compose v1, so the version that packages/compose is compared with comes from conda-forge.
compose="$(cd "$(dirname "$0")/.." && pwd)/.cache/docker-compose-5.5.1"
if [ ! -x "$compose/bin/docker-compose" ] && command -v micromamba >/dev/null 2>&1; then
  echo "installing docker-compose from conda-forge"
  timeout 120 micromamba create --yes --quiet --prefix "$compose" --override-channels --channel conda-forge \
    docker-compose=5.5.1 >/dev/null ||
    echo "could not install docker-compose: the tests that need it are skipped"
fi

cosign="$(cd "$(dirname "$0")/.." && pwd)/.cache/cosign-3.0.4"
if [ ! -x "$cosign/bin/cosign" ] && command -v micromamba >/dev/null 2>&1; then
  echo "installing cosign from conda-forge"
  timeout 120 micromamba create --yes --quiet --prefix "$cosign" --override-channels --channel conda-forge \
    cosign=3.0.4 >/dev/null ||
    echo "could not install cosign: the tests that need it are skipped"
fi

sh "$(dirname "$0")/unpack-cloud-init.sh" ||
  echo "could not unpack cloud-init: the test that needs it is skipped"

[ -n "$missing" ] || exit 0
if [ "$(id -u)" != 0 ] || ! command -v apt-get >/dev/null 2>&1; then
  echo "not installed, so some tests are skipped:$missing"
  exit 0
fi
echo "installing what tests compare with:$missing"
sh "$(dirname "$0")/apt-install.sh" $missing ||
  echo "could not install them: the tests that need them are skipped"
