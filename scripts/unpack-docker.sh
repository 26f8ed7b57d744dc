#!/bin/sh
# Makes a Debian forky tree with Docker, BuildKit, Compose and etcd in .cache/docker-root, for tests that start their own
# engine. Installing the packages would enable their services and replace the machine's docker command.
# It needs root. If DOCKER_ROOT names an existing tree, the tests use that one.
# `unpack-docker.sh --debian-12` makes .cache/docker-root-debian-12 instead, with Docker 20.10 and docker-compose 1.29.
set -eu
scripts=$(cd "$(dirname "$0")" && pwd)
cache=$(dirname "$scripts")/.cache
if [ "${1:-}" = --debian-12 ]; then
  suite=bookworm packages=docker.io,docker-compose target=$cache/docker-root-debian-12
else
  suite=forky packages=docker.io,docker-cli,docker-buildx,docker-compose,etcd-server
  target=${DOCKER_ROOT:-$cache/docker-root}
fi
# The guard's plug-in runs Node with this tree's libraries.
if [ -x "$target/usr/sbin/dockerd" ] && ls "$target"/usr/lib/*/libatomic.so.1 >/dev/null 2>&1; then exit 0; fi
if [ -e "$target" ]; then
  echo "$target exists but lacks dockerd or libatomic1; remove it, or correct DOCKER_ROOT" >&2
  exit 1
fi
keyring=/usr/share/keyrings/debian-archive-keyring.gpg
if ! command -v mmdebstrap >/dev/null 2>&1 || [ ! -e "$keyring" ]; then
  sh "$scripts/apt-install.sh" mmdebstrap debian-archive-keyring
fi
mirror=$(sh "$scripts/debian-mirror.sh")
mkdir -p "$(dirname "$target")"
work=$(mktemp -d "$target.XXXXXX")
trap 'rm -rf --one-file-system "$work"' EXIT
chmod 755 "$work"
# The mount namespace keeps mmdebstrap's /proc, /sys and /dev away from the cleanup. A caching mirror may serve
# a Release file whose dates do not fit this machine's clock; its signature is still checked.
timeout 900 unshare --mount mmdebstrap --quiet --variant=minbase --keyring="$keyring" \
  --hook-dir=/usr/share/mmdebstrap/hooks/merged-usr --dpkgopt=force-unsafe-io \
  --aptopt='Acquire::Check-Valid-Until "false"' --aptopt='Acquire::Check-Date "false"' \
  --include="$packages,iptables,iproute2,procps,ca-certificates,libatomic1" \
  "$suite" "$work/root" "deb $mirror $suite main" >/dev/null
mv "$work/root" "$target"
