#!/bin/sh
# Takes each Compose project down, archives its directory, and brings it up again.
set -e
if command -v docker-compose >/dev/null 2>&1; then
  COMPOSE=docker-compose
else
  COMPOSE='docker compose'
fi
$COMPOSE ls | awk 'NR > 1 { print $1, $NF }' >"$HOME/stacks"
while read -r name file; do
  $COMPOSE --file "$file" down </dev/null
  tar -C "$(dirname "$file")" --exclude='compose*' -czf "$HOME/backups/$name.tar.gz" .
  $COMPOSE --file "$file" up -d --remove-orphans </dev/null
done <"$HOME/stacks"
