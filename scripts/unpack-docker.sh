#!/bin/sh
# Unpacks Debian's dockerd and containerd into .cache/docker.io, for tests that start their own engine.
# Installing the packages would enable their services and replace the machine's docker command.
set -eu
target="$(cd "$(dirname "$0")/.." && pwd)/.cache/docker.io"
[ ! -e "$target/usr/sbin/dockerd" ] || exit 0
apt-cache show docker.io >/dev/null 2>&1 || timeout 120 apt-get update -qq
mkdir -p "$(dirname "$target")"
work=$(mktemp -d "$target.XXXXXX")
trap 'rm -rf "$work"' EXIT
cd "$work"
timeout 300 apt-get download -qq docker.io containerd 2>/dev/null
for package in *.deb; do dpkg-deb --extract "$package" root; done
mv root "$target"
