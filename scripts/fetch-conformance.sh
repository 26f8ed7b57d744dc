#!/bin/sh
# `npm run conformance:fetch` copies other projects' test data from pinned commits into .cache/conformance.
# It leaves out each folder that ../shared/conformance beside the checkout has.
# `--path FOLDER` only prints the directory in which tests find a folder. --missing only prints the folders that neither has.
set -eu
repository=$(cd "$(dirname "$0")/.." && pwd)
beside=$(dirname "$repository")/shared/conformance
target=$repository/.cache/conformance

path_of() { if [ -d "$beside/$1" ]; then echo "$beside/$1"; else echo "$target/$1"; fi; }

case ${1:-} in
  "") ;;
  --path)
    path_of "${2:?--path needs the name of a folder, such as raft}"
    exit 0
    ;;
  --missing)
    for folder in raft seccomp compose-schema compose entrypoints quadlet; do [ -d "$(path_of $folder)" ] || echo $folder; done
    exit 0
    ;;
  *) echo "unknown option $1" >&2 && exit 2 ;;
esac

mkdir -p "$target"
work=$(mktemp -d "$target.XXXXXX")
trap 'rm -rf "$work"' EXIT

# fetch FOLDER REPOSITORY COMMIT DIRECTORY [PATTERN...] fills FOLDER with the files of DIRECTORY that match, unless it exists.
fetch() {
  folder=$1 source=$2 commit=$3 directory=$4
  shift 4
  [ ! -d "$beside/${folder%%/*}" ] || return 0
  [ ! -d "$target/$folder" ] || return 0
  echo "fetching $folder from $source"
  clone=$work/$commit.git
  if [ ! -d "$clone" ]; then
    git init --quiet --bare "$clone"
    git -C "$clone" fetch --quiet --depth=1 "https://github.com/$source.git" "$commit"
  fi
  mkdir -p "$work/files" "$(dirname "$target/$folder")"
  git -C "$clone" archive --output="$work/files.tar" "$commit:$directory" -- "$@"
  tar -xf "$work/files.tar" -C "$work/files"
  mv "$work/files" "$target/$folder"
}

# Apache-2.0
raft="etcd-io/raft cdfbeed3149e6dd1c7881853d8ed5993ffcd6be2"
fetch raft/interaction $raft testdata
fetch raft/confchange $raft confchange/testdata
fetch raft/quorum $raft quorum/testdata
fetch seccomp moby/profiles cd3bed8061c7b7378b61fc6827c7885779417a75 seccomp default.json
# The schema of compose-go 2.18.0, which is that of Docker Compose 5.8.
fetch compose-schema compose-spec/compose-go 99e28cfd01de2aeee6c1a1d0b93618f3a4d6afe0 schema compose-spec.json
# CC0-1.0
fetch compose docker/awesome-compose 18f59bdb09ecf520dd5758fbf90dec314baec545 "" ':(glob)*/compose.y*ml' ':(glob)*/.env'
# MIT
fetch entrypoints/postgres docker-library/postgres 6edb0a8c4def40c371514b34aef9037ec82d9110 15/bookworm docker-entrypoint.sh
fetch entrypoints/rabbitmq docker-library/rabbitmq 9193c1de6d32046e0c1132841a7a4995b0dc32e0 4.0/ubuntu docker-entrypoint.sh
# GPL-2.0
fetch entrypoints/mariadb MariaDB/mariadb-docker 1b6429ba3544e134715c15f8c56cc6f665f827c9 10.11 \
  docker-entrypoint.sh healthcheck.sh
fetch entrypoints/wordpress docker-library/wordpress bf223d1c2087b0b2c3b86eefa830fe4bbc2bce07 latest/php8.2/apache \
  docker-entrypoint.sh wp-config-docker.php
# BSD-2-Clause
fetch entrypoints/nginx nginx/docker-nginx 0d7f4380c735af5009aa364e27fafecd958fd4fa stable/debian \
  docker-entrypoint.sh '10-*' '15-*' '30-*'

# Applications for the comparison with Podman's generator. Tests only read them, and several state no licence.
# A personal repository may disappear, which must not fail the other tests. As a job, `fetch` keeps `set -e`.
export GIT_TERMINAL_PROMPT=0
quadlet() {
  fetch "quadlet/${1%/*}" "$1" "$2" "" &
  wait $! || echo "could not fetch $1" >&2
  # A folder's tree reaches the root of its checkout, so each copy must look like one.
  [ ! -d "$target/quadlet/${1%/*}" ] || mkdir -p "$target/quadlet/${1%/*}/.git"
}
quadlet albandiguer/homelab-quadlets 48d49f723a7186e68e7b34ab4c06e01f4ab9d56e
quadlet containers/appstore eb33c3bc5ba76673c2cd99f8178330af4f3c72cb # Apache-2.0
quadlet cryinkfly/podman-rootless-quadlets c2ad911b26b59ac72bc1c7e1c17043ca3c886218 # Apache-2.0
quadlet dwedia/podmanQuadlets 697ff246855fbc47cd1b956bb66c975a61f86a23
quadlet fpatrick/podman-quadlet 128cec82911e5217b32dce177ace8c1ce4d0a628
quadlet herzenschein/herz-quadlet c114bece33261845d1fcb1cbb649312383f8e74c # GPL-3.0
quadlet kafkatel/quadlet-catalog c328c74b829f34fa961428d271d36f54e1798625
quadlet linux-universe/immich-podman-quadlets 7ea8a1e1f36bd5d5a2f32c1e7fe9ec58c5482b0f # GPL-3.0
quadlet mikejovyan/quadlets 091dbe955ba6246cc8d9e8483da772d6d7512242 # GPL-3.0
quadlet nmasse-itix/podman-quadlet-cookbook d2eb6a16fb23ffbe1a6b0072785dd1749101dd28
quadlet pierrecnalb/quadlets 7649088e56088ae8c57bd9a641126843b3786d89
quadlet tygoee/quadlets 0711a026c768eee96148a500987102299a03ed3b
quadlet upmcplanetracker/rootless-podman-quadlets 531ee830f48e0a7936c5d52b9eceb15a8d6e07a2 # MIT
quadlet wallacepnts/quadlet-homelab b6144c2799a6db7f092fcfc871099f4fb5270bff # MIT
