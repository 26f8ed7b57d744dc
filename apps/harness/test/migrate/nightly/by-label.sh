#!/bin/sh
# Archives the containers that carry a label, under a lock, and one that Compose names.
set -e
exec 9>"$HOME/backup.lock"
flock -n 9
docker container ls --filter label=backup=true --filter status=running --format '{{.Names}}' |
  sort >"$HOME/backups/names"
xargs -r docker container stop --time=20 <"$HOME/backups/names"
tar -C /srv -czf "$HOME/backups/labelled.tar.gz" wiki/pages metrics/series
xargs -r -n 1 docker container start <"$HOME/backups/names"
docker exec "$(docker compose -f /srv/shop/compose.yaml ps -q db)" cat /db/rows >"$HOME/backups/shop.sql"
