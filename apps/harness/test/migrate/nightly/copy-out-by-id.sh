#!/bin/bash
# Finds a container's ID, makes the dump inside it, and copies the file out.
set -e
ID=$(docker ps -qf "name=wiki-app")
docker exec "${ID}" sh -c 'mkdir -p /tmp/out && cp /files/page /tmp/out/wiki.db'
docker cp "${ID}:/tmp/out/wiki.db" "$HOME/backups/wiki.db"
docker cp shop-db:/db - | gzip >"$HOME/backups/db.tar.gz"
docker exec "${ID}" rm -r /tmp/out
