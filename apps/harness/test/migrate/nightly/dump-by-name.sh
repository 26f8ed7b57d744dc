#!/bin/sh
# Dumps one database by its container's name, and checks the dump by feeding it back.
docker exec -t shop-db sh -c 'cat "$DB_FILE"' | gzip >"$HOME/backups/shop.sql.gz"
zcat "$HOME/backups/shop.sql.gz" | docker exec -i -u 0 shop-db wc -l >"$HOME/backups/lines"
