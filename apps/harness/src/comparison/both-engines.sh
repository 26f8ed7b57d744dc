#!/bin/sh
# both-engines.sh DOCKER_ROOT DIRECTORY prepares one boot of a machine that runs Docker and Flotilla.
# The machine shares the host's root file system, so its changes to the system go to DIRECTORY.
set -eu
for d in /etc /usr; do
  mkdir -p "$2/upper$d" "$2/work$d"
  mount -t overlay -o "lowerdir=$d,upperdir=$2/upper$d,workdir=$2/work$d" overlay $d
done
for d in /var/lib /opt; do
  mkdir -p "$2$d"
  mount --bind "$2$d" $d
done
[ ! -d /root/.docker ] || mount -t tmpfs tmpfs /root/.docker
# The overlay hides the machine's resolver.
rm -f /etc/resolv.conf
cp "$2/../resolv.conf" /etc/resolv.conf

# The command and its plug-ins run with the host's libraries.
if [ ! -e "$2/installed" ]; then
  rm -rf /usr/local/bin/docker /usr/bin/docker /usr/libexec/docker /etc/docker
  ln -s "$1/usr/bin/docker" /usr/bin/docker
  ln -s "$1/usr/libexec/docker" /usr/libexec/docker
  touch "$2/installed"
fi

# dockerd pauses if /sys lacks its links.
mkdir /run/sys
mount -t sysfs sysfs /run/sys
for d in /sys/class/net /sys/devices/virtual/net; do mount --bind /run$d $d; done
mount --make-rshared /
