#!/bin/sh
# Unpacks Debian's cloud-init into .cache/cloud-init, for `cloud-init schema`. Installing the package
# would enable services that reconfigure the machine at its next boot.
set -eu
target="$(cd "$(dirname "$0")/.." && pwd)/.cache/cloud-init"
[ ! -e "$target/usr/bin/cloud-init" ] || exit 0
command -v apt-get >/dev/null 2>&1 || exit 1
apt-cache show cloud-init >/dev/null 2>&1 || timeout 120 apt-get update -qq
mkdir -p "$(dirname "$target")"
work=$(mktemp -d "$target.XXXXXX")
trap 'rm -rf "$work"' EXIT
cd "$work"
# The Python packages that an installation would add.
libraries=$(apt-get install --simulate --no-install-recommends cloud-init | awk '$1 == "Inst" && $2 ~ /^python3-/ { print $2 }')
timeout 120 apt-get download -qq cloud-init $libraries 2>/dev/null
for package in *.deb; do dpkg-deb --extract "$package" root; done
mv root "$target"
