#!/bin/bash
# The guest of shares.vm.test.ts. It starts an NFS and an SMB server, and runs one scenario under
# Flotilla and under Docker. Observations are printed as in ../compose/versus-docker.
#   shares-guest.sh REPOSITORY DOCKER-ROOT [flotilla] [docker]
set -u
[ -n "${IN_VIRTUAL_MACHINE:-}" ] || { echo "this script changes its machine; run it in the guest" >&2; exit 2; }
repository=$1 docker_root=$2
export HOME=/srv PATH=/srv/bin:$repository/apps/harness/test/compose/versus-docker/image:$PATH
export PASSWORD=correct,,horse
DAEMON_FLAGS='--foreground --ingress=false --dns-forward=127.0.0.1:5300'

# add_host NAME ADDRESS: a network namespace on the bridge `lan`.
add_host() {
  ip netns add $1
  ip link add name $1 up master lan type veth peer name eth0 netns $1
  ip -n $1 address add $2/24 dev eth0 && ip -n $1 link set eth0 up && ip -n $1 link set lo up
}

# await COMMAND…: repeats a command until it succeeds, for 10 minutes at most.
await() {
  local end=$((SECONDS + 600))
  until "$@" || [ $SECONDS -ge $end ]; do sleep 2; done
}

set_up_servers() {
  mkdir -p /lib/modules && ln -s "$repository"/.cache/debian-kernel/lib/modules/* /lib/modules/
  mkfs.ext4 -q /dev/vda && mount /dev/vda /srv && mkdir /srv/bin /srv/nas
  echo 192.0.2.2 nas >>/etc/hosts
  ip link set lo up
  ip link add name lan up address 02:00:00:00:00:01 type bridge && ip address add 192.0.2.1/24 dev lan
  add_host nas 192.0.2.2
  echo '/srv/nas *(rw,fsid=0,no_root_squash,no_subtree_check)' >/etc/exports
  printf '[global]\nload printers = no\n[nas]\npath = /srv/nas\nread only = no\n' >/etc/samba/smb.conf
  printf 'correct,horse\ncorrect,horse\n' | smbpasswd -s -a root
  # With its own /run, the server's rpcbind does not serve the machine.
  ip netns exec nas sh -ec 'mount -t tmpfs run /run; mkdir /run/rpcbind /run/samba /run/nsm /run/nsm/sm
    mount -t nfsd nfsd /proc/fs/nfsd || { modprobe nfsd; mount -t nfsd nfsd /proc/fs/nfsd; }
    rpcbind; rpc.statd --no-notify -P /run/nsm; exportfs -a; rpc.mountd
    rpc.nfsd --grace-time 10 --lease-time 10 2; smbd' >/srv/servers.log 2>&1
  cat /srv/servers.log
  # The set-up installs neither nfs-common nor cifs-utils, so a mount must not need their helpers.
  rm -f /sbin/{mount.nfs,mount.nfs4,mount.cifs,request-key} /usr/sbin/nfsidmap
}

# An archive for `image load`. A build would take minutes in an emulator.
write_image() (
  mkdir -p /srv/image/root/{bin,seeded} && cd /srv/image
  cp /bin/busybox "$(command -v see)" "$(command -v idle)" root/bin
  cp --parents -L /usr/bin/flock $(ldd /usr/bin/flock | grep -o '/[^ ]*') root
  for name in sh sleep echo cat ls stat touch tr grep env; do ln -s busybox root/bin/$name; done
  echo seed >root/seeded/file && chown -R 1000:50 root/seeded && chmod 2750 root/seeded
  tar -cf layer.tar -C root .
  layers="[\"sha256:$(sha256sum layer.tar | cut -c-64)\"]"
  echo "{\"architecture\":\"amd64\",\"os\":\"linux\",\"config\":{\"Cmd\":[\"idle\"]},\"rootfs\":{\"type\":\"layers\",\"diff_ids\":$layers}}" >config.json
  echo '[{"Config":"config.json","RepoTags":["localhost/base:latest"],"Layers":["layer.tar"]}]' >manifest.json
  tar -cf ../image.tar layer.tar config.json manifest.json
)

# Runs with the `docker` that is on PATH. Its files on the server are in the directory $1.
# The other arguments are further steps.
scenario() {
  export OWN=$1
  mkdir -p /srv/nas/$OWN/{empty,films/old,smb} /srv/$OWN && cd /srv/$OWN || return
  echo film >/srv/nas/$OWN/films/old/film
  cat >compose.yaml <<'EOF'
services:
  app:
    image: &image localhost/base
    volumes:
      - empty:/seeded
      - films:/films
      - three:/three:ro
      - smb:/smb
      - { type: volume, source: films, target: /old, volume: { subpath: old } }
  denied: { image: *image, volumes: [denied:/smb], profiles: [failing] }
  absent: { image: *image, volumes: [absent:/data], profiles: [failing] }
  locking: { image: *image, volumes: [locking:/data], profiles: [failing] }
volumes:
  empty: { driver_opts: { type: nfs, o: "addr=nas,nfsvers=4", device: ":/${OWN}/empty" } }
  films: { driver_opts: { type: nfs, o: "addr=nas,nfsvers=4.1,noatime,rw", device: ":/${OWN}/films" } }
  three: { driver_opts: { type: nfs, o: "addr=nas,nolock,soft", device: ":/srv/nas/${OWN}/films" } }
  smb:
    driver_opts: { type: cifs, o: "username=root,password=${PASSWORD},uid=1000", device: "//nas/nas/${OWN}/smb" }
  denied: { driver_opts: { type: cifs, o: "username=root,password=wrong-horse", device: //nas/nas } }
  absent: { driver_opts: { type: nfs, o: "addr=nas,nfsvers=4", device: ":/absent" } }
  locking: { driver_opts: { type: nfs, o: "addr=nas", device: ":/srv/nas" } }
EOF
  docker image load -i /srv/image.tar
  docker compose up -d
  docker compose exec -T -w /films app sh <<'EOF'
see 'types' 'stat -f -c %T /films /three'
see 'an empty share is filled from the image' 'stat -c "%a %u:%g" /seeded; cat /seeded/file'
see 'NFS' 'cat old/film; echo written >new; stat -c %u:%g new'
see 'flags' 'grep " /films " /proc/mounts | grep -o "noatime\|vers=4.1"'
see 'read-only NFS 3' 'cat /three/old/film; touch /three/other'
see 'subpath' 'ls /old'
see 'CIFS' 'echo written >/smb/new; stat -c %u /smb/new'
see 'the password in the container' 'env | grep -i -e horse -e credentials; grep -r horse /proc/mounts /run'
EOF
  for service in denied absent locking; do
    docker compose up -d $service >output 2>&1
    echo "@ up of $service => $? $(grep -io -m1 'permission denied\|no such file\|connection refused' output | tr A-Z a-z)"
    cat output
    see "the password in the errors of $service" 'grep -c horse output'
  done
  for step in "${@:2}"; do $step; done
  docker compose --profile failing down -v
  see 'down -v keeps the files' 'cd /srv/nas/$OWN; cat films/new smb/new empty/file'
  see 'nothing stays mounted' 'cat /proc/[0-9]*/mounts 2>/dev/null | grep -c "addr=192.0.2.2"'
}

# More commands hang on the share than flotillad has threads for files.
outage() {
  see 'flotilla: the password in its data and log' 'grep -rl horse /srv/data /srv/flotillad.log'
  ip -n nas link set eth0 down
  for n in 1 2 3 4 5; do docker compose exec -T -w /films/$n app true 2>/dev/null & done
  local hanging='test $(ps -e -o stat,comm | grep -c "^D.* perl") -ge 5'
  await sh -c "$hanging"
  see 'flotilla: commands hang on the share' "$hanging"
  see 'flotilla: another container starts meanwhile' 'docker run --rm -v plain:/data localhost/base echo started'
  ip -n nas link set eth0 up
  wait $(jobs -p | tail -n 5)
  see 'flotilla: the share is back' 'docker compose exec -T app cat /films/new'
}

# Follows the hint of a refused NFS 3 mount.
lock_service() {
  mkdir -p /run/rpcbind && systemctl start rpc-statd
  docker compose up -d locking
  see 'flotilla: NFS 3 with rpc-statd' "docker compose exec -T locking /usr/bin/flock -s /data/$OWN/films/new /bin/echo locked"
  docker compose rm -sf locking
  systemctl stop rpc-statd rpcbind.socket rpcbind.service
}

# A second machine loses the cluster, but not the file server. Only its fence can stop the writer.
partition() {
  add_host worker 192.0.2.3
  local on_worker='nsenter --net=/run/netns/worker' writes=/srv/nas/writer/writes
  local token=$(docker machine token | sed -n 's/.*flotillad join //p')
  $on_worker unshare --mount --uts sh -c 'mount -t tmpfs run /run && hostname worker && exec "$@"' sh \
    "$repository/bin/flotillad" join "$token" $DAEMON_FLAGS --data-dir=/srv/worker --public-ip=192.0.2.3 \
    --machine-ttl=120 >/srv/worker.log 2>&1 &
  local worker=$!
  await sh -c "grep -q ' of cluster ' /srv/worker.log || ! kill -0 $worker"
  mkdir /srv/nas/writer /srv/writer && cd /srv/writer || return
  cat >compose.yaml <<'EOF'
services:
  app:
    image: localhost/base
    command: sh -c 'id=$$(cat /proc/sys/kernel/random/uuid); while echo $$id >>/data/writes; do sleep 1; done'
    stop_signal: KILL
    restart: always
    volumes: [share:/data]
volumes:
  share: { driver_opts: { type: nfs, o: "addr=nas,nfsvers=4", device: ":/writer" } }
EOF
  local machine='docker compose ps --format {{.Machine}}'
  docker machine cordon guest
  docker compose up -d --wait-timeout 600
  docker machine uncordon guest
  see 'flotilla: the writer starts on' "$machine"
  await test -s $writes
  local first=$(tail -n 1 $writes)

  $on_worker nft 'table ip partition { chain in { type filter hook prerouting priority 0; ip saddr 192.0.2.1 drop; }; }'
  has_successor() { [ "$(sed -n "/$first/,\$p" $writes | grep -vc "$first")" -ge 20 ]; }
  await has_successor
  see 'flotilla: its machine still reaches the server' "$on_worker busybox ping -c1 -W60 192.0.2.2 >/dev/null"
  see 'flotilla: the writer moves to' "$machine"
  see 'flotilla: it has its data' "docker compose exec -T app grep -c -m1 $first /data/writes"
  see 'flotilla: containers whose writes interleave' "uniq $writes | sort | uniq -d"
  uniq -c $writes
  $on_worker nft delete table ip partition
  docker compose down -v
  kill $worker && wait $worker
  tail -n 20 /srv/worker.log
}

under_flotilla() {
  "$repository/bin/flotillad" init $DAEMON_FLAGS --data-dir=/srv/data --name=guest --public-ip=192.0.2.1 \
    --machine-ttl=600 >/srv/flotillad.log 2>&1 &
  local daemon=$!
  until grep -q '^flotillad join' /srv/flotillad.log || ! kill -0 $daemon; do sleep 1; done
  printf '#!/bin/sh\nexec "%s" --endpoint=unix:///srv/data/api.sock --request-timeout=600 "$@"\n' \
    "$repository/bin/flotilla" >/srv/bin/docker
  chmod +x /srv/bin/docker
  (scenario flotilla outage lock_service)
  (partition)
  kill $daemon && wait $daemon
  tail -n 20 /srv/flotillad.log
  rm /srv/bin/docker
}

# Docker's programs need the libraries of their own tree. In an emulator, dockerd would give up on a
# containerd of its own.
under_docker() {
  export -f scenario
  unshare --mount bash -c 'mount --bind "$0/etc/alternatives" /etc/alternatives && mount --bind "$0/usr" /usr
    mount --make-rshared /
    containerd --root /srv/containerd >/srv/containerd.log 2>&1 &
    until grep -q "successfully booted" /srv/containerd.log || ! kill -0 $!; do sleep 1; done
    dockerd --containerd /run/containerd/containerd.sock --data-root /srv/engine --iptables=false \
      --ip6tables=false --exec-opt=native.cgroupdriver=cgroupfs >/srv/dockerd.log 2>&1 &
    until grep -q "API listen" /srv/dockerd.log || ! kill -0 $!; do sleep 1; done
    tail -n 3 /srv/dockerd.log
    scenario docker' "$docker_root"
}

set_up_servers
write_image
for subject in "${@:3}"; do
  echo "== $subject"
  "under_$subject"
done
