#!/bin/bash
# Dumps through Compose, then archives the project's files while it is stopped.
set -euo pipefail
cd /srv/shop
docker compose exec -T db cat /db/rows | gzip >~/backups/shop.sql.gz
docker compose stop
trap 'docker compose start' EXIT
tar -czf ~/backups/uploads.tar.gz uploads
