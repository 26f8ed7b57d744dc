#!/bin/sh
# Installs Debian into a new directory, with the packages' default configuration.
#   debian.sh DIRECTORY SUITE PACKAGE,PACKAGE
set -eu
mirror=$(sh "$(dirname "$0")/../../../../scripts/debian-mirror.sh")
merge=--hook-dir=/usr/share/mmdebstrap/hooks/merged-usr
# Debian 11 lacks the package that this hook installs.
[ "$2" != bullseye ] || merge=
# In a private namespace, mmdebstrap's mounts cannot outlive it.
unshare --mount mmdebstrap --quiet --mode=root --variant=important --include="$3" \
  $merge --dpkgopt=force-unsafe-io --aptopt='Acquire::Check-Valid-Until "false"' \
  "$2" "$1.partial" "deb $mirror $2 main"
mv "$1.partial" "$1"
