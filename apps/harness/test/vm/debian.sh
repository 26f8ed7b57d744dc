#!/bin/sh
# Installs Debian 13 into a new directory, with the packages' default configuration.
#   bootstrap.sh DIRECTORY PACKAGE,PACKAGE
set -eu
mirror=$(sh "$(dirname "$0")/../../../../scripts/debian-mirror.sh")
# In a private namespace, mmdebstrap's mounts cannot outlive it.
unshare --mount mmdebstrap --quiet --mode=root --variant=important --include="$2" \
  --hook-dir=/usr/share/mmdebstrap/hooks/merged-usr --dpkgopt=force-unsafe-io \
  --aptopt='Acquire::Check-Valid-Until "false"' \
  trixie "$1.partial" "deb $mirror trixie main"
mv "$1.partial" "$1"
