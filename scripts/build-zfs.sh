#!/bin/sh
# Builds Debian's ZFS for the kernel of in-virtual-machine.sh, unless it is there, and prints the directory of the result.
# It has the modules, and zfs and zpool with their libraries. Nothing of ZFS or of the kernel is installed on this machine.
# Needs root on Debian 12.
set -eu
scripts=$(cd "$(dirname "$0")" && pwd)
kernel=$(sh "$scripts/unpack-debian-kernel.sh")
result=$(dirname "$scripts")/.cache/zfs-$kernel
[ ! -d "$result" ] || { echo "$result"; exit 0; }

echo "building ZFS for Linux $kernel" >&2
work=$result.partial
rm -rf "$work" && mkdir -p "$work/lists/partial" "$work/cache" "$work/result/modules"
cd "$work"

# ZFS is in contrib, which this machine's apt need not know.
apt-get indextargets --format 'deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $(REPO_URI) $(RELEASE) main contrib' \
  'Origin: Debian' 'Created-By: Packages' | sort -u >sources.list
# See unpack-docker.sh for the dates.
apt_get() {
  timeout 300 apt-get -qq -o Dir::Etc::SourceList="$work/sources.list" -o Dir::Etc::SourceParts=/dev/null \
    -o Dir::State::Lists="$work/lists" -o Dir::State::status=/dev/null -o Dir::Cache="$work/cache" \
    -o APT::Sandbox::User="$(id -un)" -o Acquire::Languages=none \
    -o Acquire::Check-Valid-Until=false -o Acquire::Check-Date=false "$@" >&2
}
# unpack DIRECTORY PACKAGE...
unpack() {
  directory=$1
  shift
  apt_get download "$@"
  for archive in ./*.deb; do dpkg-deb --extract "$archive" "$directory" && rm "$archive"; done
}
apt_get update
common=${kernel%-cloud-amd64}-common
unpack result zfsutils-linux libzfs4linux libzpool5linux libnvpair3linux libuutil3linux
unpack sources zfs-dkms "linux-headers-$kernel" "linux-headers-$common" "linux-kbuild-${kernel%.*}"

# The headers' Makefile includes the common one by its installed path.
headers=$work/sources/usr/src/linux-headers
echo "include $headers-$common/Makefile" >"$headers-$kernel/Makefile"
cd sources/usr/src/zfs-*
{
  ./configure --with-config=kernel --disable-dependency-tracking \
    --with-linux="$headers-$common" --with-linux-obj="$headers-$kernel" &&
    make -j"$(nproc)" -C module CONFIG_DEBUG_INFO= CONFIG_DEBUG_INFO_BTF_MODULES=
} >"$work/log" 2>&1 || { tail -30 "$work/log" >&2; echo "cannot build ZFS: see $work/log" >&2; exit 1; }
find module -name '*.ko' -exec cp {} "$work/result/modules/" \;
mv "$work/result" "$result"
rm -rf "$work"
echo "$result"
