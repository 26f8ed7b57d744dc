#!/usr/bin/env bash
# Archives volumes through a throwaway container, by volume name and by container.
set -euo pipefail
IMAGE=localhost:5000/notes:latest
if [ "$(docker inspect -f '{{.State.Running}}' shop-db 2>/dev/null || echo false)" = true ]; then
  docker stop shop-db
  trap 'docker start shop-db' EXIT
fi
docker run --rm -v shop_db:/volume:ro -v "$HOME/backups":/backup $IMAGE \
  tar -C /volume -czf /backup/volume.tar.gz .
docker run --rm --volumes-from shop-db $IMAGE tar -C /db -cf - . | gzip >"$HOME/backups/from.tar.gz"
