#!/bin/bash
# Dumps every container that looks like a database, with the settings of its environment.
set -o errexit -o nounset -o pipefail
PATH=/sbin:/bin:/usr/sbin:/usr/bin
readonly DOCKER=/usr/bin/docker

for name in $($DOCKER ps --format '{{.Names}}:{{.Image}}' | grep notes | cut -d: -f1); do
  file=$($DOCKER inspect --format '{{range .Config.Env}}{{println .}}{{end}}' "$name" |
    sed -n 's/^DB_FILE=//p')
  [ -n "$file" ] || continue
  $DOCKER exec -e FILE="$file" "$name" sh -c 'cat "$FILE"' | gzip >"$HOME/backups/$name.sql.gz"
done
