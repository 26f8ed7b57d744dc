#!/bin/sh
# Stops whatever runs, archives all projects, and starts the same containers again.
set -e
running=$(docker ps -q)
docker stop $(docker ps -q)
tar -C /srv -czf "$HOME/backups/all.tar.gz" shop/uploads wiki/pages metrics/series
docker start $running
