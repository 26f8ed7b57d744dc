#!/bin/sh
# Builds the images of apps/harness/test/applications from Debian's packages. It needs root.
# In .cache/application-images, `registry` is the storage of an image registry that has each image as NAME:1 and NAME:2.
# The two differ only in the variable IMAGE_VERSION. `layout` keeps the layers, so a changed NAME.sh rebuilds only that image.
# Images with an official start script are left out until `npm run conformance:fetch` has fetched it.
set -eu
umask 022
recipes=$(cd "$(dirname "$0")" && pwd)
scripts=$(dirname "$recipes")
repository=$(dirname "$scripts")
entrypoints=$(sh "$scripts/fetch-conformance.sh" --path entrypoints)
target=$repository/.cache/application-images
keyring=/usr/share/keyrings/debian-archive-keyring.gpg
path=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin

checksum() { sha256sum | cut -c 1-16; }
inputs=$(cat "$recipes"/*.sh "$entrypoints"/*/* 2>/dev/null | checksum)
[ "$(cat "$target/inputs" 2>/dev/null)" != "$inputs" ] || exit 0

if [ "${1:-}" != --unshared ]; then
  if ! command -v mmdebstrap >/dev/null 2>&1 || [ ! -e "$keyring" ]; then
    sh "$scripts/apt-install.sh" mmdebstrap debian-archive-keyring
  fi
  mkdir -p "$target"
  # The namespaces keep mounts and stray servers away from the host.
  exec flock "$target" timeout 3600 unshare --mount --pid --fork --kill-child --mount-proc sh "$0" --unshared
fi

layout=$target/layout
work=$target/work
rm -rf --one-file-system "$work"
mkdir "$work"
trap 'cd / && rm -rf --one-file-system "$work"' EXIT
cd "$work"
[ -d "$layout" ] || umoci init --layout "$layout"
has_tag() { umoci list --layout "$layout" | grep -qxF "$1"; }

# Makes the layer that all images share, and unpacks it in `debian`.
prepare_debian() {
  if ! has_tag debian; then
    # See unpack-docker.sh for the dates.
    mmdebstrap --quiet --variant=minbase --include=curl,gosu,procps --keyring="$keyring" --dpkgopt=force-unsafe-io \
      --dpkgopt='path-exclude=/usr/share/doc/*' --dpkgopt='path-exclude=/usr/share/locale/*' \
      --aptopt='Acquire::Check-Valid-Until "false"' --aptopt='Acquire::Check-Date "false"' \
      bookworm debian.tar "deb $(sh "$scripts/debian-mirror.sh") bookworm main"
    umoci new --image "$layout:empty"
    umoci raw add-layer --image "$layout:empty" --tag debian debian.tar
  fi
  [ ! -d debian ] || return 0
  umoci raw unpack --image "$layout:debian" debian
  # What only the installation needs goes into this copy, and so into no image.
  cp /etc/resolv.conf /etc/hosts debian/etc
  printf '#!/bin/sh\nexit 101\n' >debian/usr/sbin/policy-rc.d
  chmod 755 debian/usr/sbin/policy-rc.d
  chroot debian apt-get update -qq
}

# The commands that a recipe can use.
PRELUDE='export DEBIAN_FRONTEND=noninteractive
add() { apt-get install -qq --no-install-recommends "$@" && apt-get clean; }
leave_out() { printf "path-exclude=%s\n" "$@" >>/etc/dpkg/dpkg.cfg.d/left-out; }'

# run_recipe NAME TAG runs NAME.sh on Debian, and stores its changes as a layer.
run_recipe() {
  echo "building the image $1"
  prepare_debian
  mkdir "$1" "$1/changes" "$1/work" "$1/root"
  mount -t overlay -o "lowerdir=debian,upperdir=$1/changes,workdir=$1/work,redirect_dir=off,metacopy=off" overlay "$1/root"
  mount -t proc proc "$1/root/proc"
  mount --rbind /dev "$1/root/dev"
  PATH=$path chroot "$1/root" sh -ec "$PRELUDE; $(cat "$recipes/$1.sh")" >"$1/log" 2>&1 </dev/null ||
    { tail -n 20 "$1/log" >&2 && exit 1; }
  umount --lazy "$1/root"
  # The overlay marks a deleted file with a device, and a layer marks it with a prefix.
  find "$1/changes" -type c -exec sh -c 'for file; do rm "$file" && : >"${file%/*}/.wh.${file##*/}"; done' sh {} +
  tar -C "$1/changes" --numeric-owner -cf "$1/layer.tar" .
  umoci raw add-layer --image "$layout:debian" --tag "$2" "$1/layer.tar"
  rm -rf --one-file-system "$1"
}

# image NAME OPTION... makes both versions of an image. The options are those of `umoci config`.
image() {
  name=$1
  shift
  installed=$name-$(checksum <"$recipes/$name.sh")
  has_tag "$installed" || run_recipe "$name" "$installed"
  umoci config --image "$layout:$installed" --tag "$name.1" --config.env "PATH=$path" --config.env IMAGE_VERSION=1 "$@"
  if [ -d "$name.files" ]; then
    (cd "$name.files" && find . -type f | tar --owner=0 --group=0 -cf ../files.tar --files-from -)
    umoci raw add-layer --image "$layout:$name.1" files.tar
  fi
  umoci config --image "$layout:$name.1" --tag "$name.2" --config.env IMAGE_VERSION=2
  images="${images:-} $name"
}

# official NAME OPTION... is `image` with the official start script and the files that belong to it.
official() {
  name=$1
  shift
  if [ ! -e "$entrypoints/$name/docker-entrypoint.sh" ]; then
    echo "left out the image $name: run npm run conformance:fetch for its start script"
    return
  fi
  for file in "$entrypoints/$name"/*; do
    case ${file##*/} in
      [0-9]*) install -D -t "$name.files/docker-entrypoint.d" "$file" ;;
      *.sh) install -D -t "$name.files/usr/local/bin" "$file" ;;
      *.php) install -D -m 644 -t "$name.files/usr/src/$name" "$file" ;;
    esac
  done
  image "$name" --config.entrypoint docker-entrypoint.sh "$@"
}

official postgres --config.cmd postgres --config.env "PATH=$path:/usr/lib/postgresql/15/bin" \
  --config.env LANG=C.UTF-8 --config.env PG_MAJOR=15 --config.env PGDATA=/var/lib/postgresql/data \
  --config.volume /var/lib/postgresql/data --config.exposedports 5432/tcp --config.stopsignal SIGINT
official mariadb --config.cmd mariadbd --config.env LANG=C.UTF-8 \
  --config.volume /var/lib/mysql --config.exposedports 3306/tcp
official wordpress --config.cmd apache2-foreground --config.workingdir /var/www/html \
  --config.volume /var/www/html --config.exposedports 80/tcp --config.stopsignal SIGWINCH
# Without RUNNING_UNDER_SYSTEMD, the server's script would stay as process 1.
official rabbitmq --config.cmd rabbitmq-server --config.env "PATH=/usr/lib/rabbitmq/bin:$path" \
  --config.env HOME=/var/lib/rabbitmq --config.env LANG=C.UTF-8 --config.env RUNNING_UNDER_SYSTEMD=true \
  --config.volume /var/lib/rabbitmq --config.exposedports 5672/tcp
official nginx --config.cmd nginx --config.cmd=-g --config.cmd 'daemon off;' \
  --config.exposedports 80/tcp --config.stopsignal SIGQUIT
image redis --config.entrypoint start --config.cmd redis-server --config.workingdir /data \
  --config.volume /data --config.exposedports 6379/tcp
image openvpn --config.cmd openvpn
image git-server --config.cmd start --config.volume /config --config.exposedports 22/tcp
image prometheus --config.entrypoint prometheus --config.user nobody --config.workingdir /prometheus \
  --config.volume /prometheus --config.exposedports 9090/tcp
image java --config.cmd java --config.cmd Limits --config.workingdir /app --config.user nobody \
  --config.exposedports 8080/tcp
image python --config.cmd python3

cat >registry.yml <<END
version: 0.1
log: { level: error }
storage: { filesystem: { rootdirectory: "$target/registry" } }
http: { addr: "127.0.0.1:5000" }
END
unshare --net sh -ec 'layout=$0
  ip link set lo up
  docker-registry serve registry.yml >registry.log 2>&1 &
  curl --silent --fail --noproxy "*" --retry 30 --retry-delay 1 --retry-connrefused --output /dev/null 127.0.0.1:5000/v2/
  for name; do
    for version in 1 2; do
      skopeo copy --quiet --dest-tls-verify=false "oci:$layout:$name.$version" "docker://127.0.0.1:5000/$name:$version"
    done
  done' "$layout" $images
echo "$inputs" >"$target/inputs"
