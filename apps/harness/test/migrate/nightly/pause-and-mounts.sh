#!/usr/bin/env bash
# Asks Docker where each container's files are, and archives them while the container is paused.
set -eu
for container in shop-web-1 metrics-store-1; do
  source=$(docker inspect -f '{{range .Mounts}}{{if eq .Destination "/files"}}{{.Source}}{{end}}{{end}}' $container)
  docker pause $container
  docker inspect -f '{{.Name}} {{.State.Status}}' $container >>"$HOME/backups/states"
  tar -C "$source" -czf "$HOME/backups/$container.tar.gz" .
  docker unpause $container
done
