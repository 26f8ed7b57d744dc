#!/bin/bash
# The guest of libraries.vm.test.ts. It runs ../backups/library.sh on each file system, with that many photos.
#   libraries-guest.sh REPOSITORY ZFS-DIRECTORY [zfs=PHOTOS] [nfs=PHOTOS]
set -eu
[ -n "${IN_VIRTUAL_MACHINE:-}" ] || { echo "this script changes its machine; run it in the guest" >&2; exit 2; }
repository=$1 zfs=$2
export HOME=/srv PATH=/srv/bin:$PATH

set_up_machine() {
  mkdir -p /lib/modules && ln -s "$repository"/.cache/debian-kernel/lib/modules/* /lib/modules/
  mkfs.ext4 -q /dev/vda && mount /dev/vda /srv && mkdir /srv/bin
  ip link set lo up
  ip link add name lan up type bridge && ip address add 192.0.2.1/24 dev lan
  echo 'correct horse' >/srv/password
}

# An archive for `image load`. A build would take minutes in an emulator.
write_image() (
  mkdir -p /srv/image/root/bin && cd /srv/image
  cp /bin/busybox root/bin/sleep
  tar -cf layer.tar -C root .
  layers="[\"sha256:$(sha256sum layer.tar | cut -c-64)\"]"
  echo "{\"architecture\":\"amd64\",\"os\":\"linux\",\"config\":{\"Cmd\":[\"/bin/sleep\",\"100000\"]},\"rootfs\":{\"type\":\"layers\",\"diff_ids\":$layers}}" >config.json
  echo '[{"Config":"config.json","RepoTags":["localhost/base:latest"],"Layers":["layer.tar"]}]' >manifest.json
  tar -cf ../image.tar layer.tar config.json manifest.json
)

start_flotilla() {
  "$repository/bin/flotillad" init --foreground --ingress=false --dns-forward=127.0.0.1:5300 \
    --data-dir=/srv/data --name=guest --public-ip=192.0.2.1 --machine-ttl=600 >/srv/flotillad.log 2>&1 &
  daemon=$!
  trap 'tail -n 20 /srv/flotillad.log; kill $daemon' EXIT
  until grep -q '^flotillad join' /srv/flotillad.log || ! kill -0 $daemon; do sleep 1; done
  printf '#!/bin/sh\nexec "%s" --endpoint=unix:///srv/data/api.sock --request-timeout=600 "$@"\n' \
    "$repository/bin/flotilla" >/srv/bin/flotilla
  chmod +x /srv/bin/flotilla
  flotilla image load -i /srv/image.tar
  flotilla backup configure /srv/repository --password-file /srv/password --schedule=2099-01-01
}

mount_zfs() {
  for module in spl znvpair zcommon zavl icp zlua zunicode zzstd; do insmod "$zfs/modules/$module.ko"; done
  insmod "$zfs/modules/zfs.ko" zfs_arc_max=$((512 << 20))
  # zpool would wait for udev to announce a partition of its own.
  echo , | sfdisk -q /dev/vdb
  LD_LIBRARY_PATH=$zfs/lib/x86_64-linux-gnu "$zfs/sbin/zpool" create -m /srv/zfs tank /dev/vdb1
  echo "ZFS $(cat /sys/module/zfs/version) on Linux $(uname -r)"
}

mount_nfs() {
  mkdir /srv/nas /srv/nfs
  echo '/srv/nas 127.0.0.1(rw,fsid=0,no_root_squash,no_subtree_check)' >/etc/exports
  modprobe nfsd
  mountpoint -q /proc/fs/nfsd || mount -t nfsd nfsd /proc/fs/nfsd
  exportfs -a
  rpc.mountd --no-nfs-version 3
  rpc.nfsd --no-nfs-version 3 --grace-time 10 --lease-time 10 2
  mount -t nfs4 127.0.0.1:/ /srv/nfs
}

# run_scenario FILE-SYSTEM PHOTOS
run_scenario() (
  library=/srv/$1/library
  mkdir "$library" "/srv/on-$1" && cd "/srv/on-$1"
  echo "services: { app: { image: localhost/base, volumes: ['$library:/library'] } }" >compose.yaml
  flotilla compose up -d
  # A backup reads a share's files of the last two minutes again.
  if [ "$1" = nfs ]; then rest=125; else rest=3; fi
  bash "$repository/apps/harness/test/backups/library.sh" "$library" "$2" $daemon $rest
  flotilla compose down
  flotilla project rm "on-$1"
)

set_up_machine
write_image
for subject in "${@:3}"; do "mount_${subject%=*}"; done
start_flotilla
for subject in "${@:3}"; do
  echo "== ${subject%=*}"
  run_scenario "${subject%=*}" "${subject#*=}"
done
