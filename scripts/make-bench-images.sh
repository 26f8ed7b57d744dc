#!/bin/sh
# Makes the images of `npm run bench:docker` from Debian's packages, as an OCI layout in the given directory.
# It needs root. Like the official images, postgres, redis and python share one Debian layer.
set -eu
target=$1
[ ! -e "$target" ] || exit 0
if [ "${2:-}" != --unshared ]; then
  sh "$(dirname "$0")/apt-install.sh" mmdebstrap debian-archive-keyring umoci busybox-static
  # The namespaces keep mounts and stray servers away from the host.
  exec unshare --mount --pid --fork sh "$0" "$target" --unshared
fi
mkdir -p "$(dirname "$target")"
work=$(mktemp -d "$target.XXXXXX")
trap 'cd / && rm -rf --one-file-system "$work"' EXIT
chmod 755 "$work"
cd "$work"
mount -t proc proc /proc
path=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin

# from_tar NAME makes an image from NAME.tar.
from_tar() {
  umoci new --image "layout:$1"
  umoci raw add-layer --image "layout:$1" "$1.tar"
  umoci config --image "layout:$1" --config.env "PATH=$path" --config.cmd sh
}

# on_debian NAME SCRIPT OPTION... adds the changes of a script as a layer, and applies options of `umoci config`.
on_debian() {
  name=$1 script=$2
  shift 2
  umoci unpack --image layout:debian "$name"
  cp /etc/resolv.conf /etc/hosts "$name/rootfs/etc"
  chroot "$name/rootfs" sh -ec "export DEBIAN_FRONTEND=noninteractive
    printf '#!/bin/sh\nexit 101\n' >/usr/sbin/policy-rc.d && chmod 755 /usr/sbin/policy-rc.d
    add() { apt-get update -qq && apt-get install -qq --no-install-recommends \"\$@\"; }
    $script
    apt-get clean && rm -r /var/lib/apt/lists/* && : >/etc/resolv.conf && : >/etc/hosts" >"$name.log" 2>&1 ||
    { tail "$name.log" >&2 && exit 1; }
  umoci repack --image "layout:$name" "$name"
  umoci config --image "layout:$name" "$@"
  rm -r "$name"
}

umoci init --layout layout
mkdir -p busybox/bin busybox/etc busybox/tmp
cp /bin/busybox busybox/bin
chroot busybox /bin/busybox --install -s /bin
tar -C busybox -cf busybox.tar .
from_tar busybox

mmdebstrap --quiet --variant=minbase --include=curl --dpkgopt=force-unsafe-io \
  --keyring=/usr/share/keyrings/debian-archive-keyring.gpg \
  --aptopt='Acquire::Check-Valid-Until "false"' --aptopt='Acquire::Check-Date "false"' \
  bookworm debian.tar "deb http://deb.debian.org/debian bookworm main"
from_tar debian

on_debian python 'add python3-flask gunicorn' --config.cmd python3
on_debian redis 'add redis-server; mkdir /data; chown redis /data' \
  --config.user redis --config.workingdir /data --config.volume /data --config.cmd redis-server
data=/var/lib/postgresql/data
on_debian postgres "mkdir /etc/postgresql-common
    echo 'create_main_cluster = false' >/etc/postgresql-common/createcluster.conf
    add postgresql-15; install -d -m 700 -o postgres $data" \
  --config.user postgres --config.env "PATH=$path:/usr/lib/postgresql/15/bin" --config.env "PGDATA=$data" \
  --config.volume $data --config.stopsignal SIGINT --config.cmd sh --config.cmd=-c \
  --config.cmd '[ -s "$PGDATA/PG_VERSION" ] || initdb --auth=trust; exec postgres -h 0.0.0.0 -k /tmp'
mv layout "$target"
