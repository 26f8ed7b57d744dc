#!/bin/sh
# Unpacks Debian's kernel for in-virtual-machine.sh into .cache/debian-kernel, unless it is there, and prints its version.
# Nothing is installed, and this machine boots as before.
set -eu
cache=$(dirname "$0")/../.cache/debian-kernel

# Several guests may start at once.
mkdir -p "$(dirname "$cache")"
exec 9>"$cache.lock"
flock 9
if [ ! -d "$cache/boot" ]; then
  rm -rf "$cache.partial" && mkdir -p "$cache.partial"
  apt-get update -qq >&2
  package=$(apt-cache depends linux-image-cloud-amd64 | sed -n 's/.*Depends: \(linux-image-.*\)/\1/p')
  (cd "$cache.partial" && apt-get download -qq "$package" && dpkg-deb -x "$package"_*.deb . && rm "$package"_*.deb) ||
    { echo "cannot download Debian's kernel $package" >&2; exit 1; }
  mv "$cache.partial" "$cache"
fi
# With this index, a command that links the modules to /lib/modules has them loaded on demand.
version=$(ls "$cache/lib/modules")
[ -e "$cache/lib/modules/$version/modules.dep" ] || depmod -b "$cache" "$version"
echo "$version"
