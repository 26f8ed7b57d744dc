#!/bin/sh
# unpack-debian-package.sh PACKAGE DIRECTORY [SUITE] unpacks a Debian package, by default forky's, without its dependencies.
# Its programs are then in DIRECTORY/bin, and its version is in DIRECTORY/version. The machine's apt is not changed.
set -eu
suite=${3:-forky}
mirror=$(sh "$(dirname "$0")/debian-mirror.sh")
echo "installing $1 from Debian $suite"
mkdir -p "$(dirname "$2")"
work=$(mktemp -d "$2.XXXXXX")
trap 'rm -rf "$work"' EXIT
cd "$work"
mkdir -p lists/partial cache
echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror $suite main" >sources.list
# See unpack-docker.sh for the dates.
apt_get() {
  timeout 300 apt-get -qq -o Dir::Etc::SourceList="$work/sources.list" -o Dir::Etc::SourceParts=/dev/null \
    -o Dir::State::Lists="$work/lists" -o Dir::State::status=/dev/null -o Dir::Cache="$work/cache" \
    -o APT::Sandbox::User="$(id -un)" -o Acquire::Languages=none \
    -o Acquire::Check-Valid-Until=false -o Acquire::Check-Date=false "$@"
}
apt_get update
apt_get download "$1"
dpkg-deb --extract ./*.deb root
dpkg-deb --field ./*.deb Version >root/version
ln -s usr/bin root/bin
mv root "$2"
