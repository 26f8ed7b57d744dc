#!/bin/sh
# Installs Debian's Keystone and OpenStack client, and unpacks Nova. It starts no service.
set -eu
repository=$(cd "$(dirname "$0")/../../../.." && pwd)
nova=$repository/.cache/nova

# The package "keystone" adds only a system user, configuration and a service to this one.
if ! command -v keystone-manage >/dev/null || ! command -v openstack >/dev/null; then
  sh "$repository/scripts/apt-install.sh" python3-keystone python3-openstackclient
fi

# Installing Nova would also install udev, open-iscsi and sudo, which its API does not need.
[ -d "$nova" ] && exit 0
apt-get update -qq
rm -rf "$nova.partial"
mkdir -p "$nova.partial"
cd "$nova.partial"
apt-get install --simulate --no-install-recommends python3-nova |
  awk '/^Inst python3-/ { print $2 }' | xargs apt-get download -qq nova-common python3-nova
for package in *.deb; do dpkg-deb --extract "$package" . && rm "$package"; done
mv "$nova.partial" "$nova"
