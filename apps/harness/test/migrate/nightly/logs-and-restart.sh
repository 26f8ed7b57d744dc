#!/bin/bash
# Saves the last line of each log, restarts the containers, and waits until they run.
set -e
for name in shop-db wiki-app-1 metrics-store-1; do
  docker logs --tail 1 "$name" >"$HOME/backups/$name.log" 2>&1
done
docker restart -t 30 shop-db metrics-store-1 wiki-app-1 >"$HOME/backups/restarted"
docker inspect --format='{{.Name}} {{.State.Running}}' wiki-app-1 metrics-store-1 shop-db \
  >"$HOME/backups/states"
