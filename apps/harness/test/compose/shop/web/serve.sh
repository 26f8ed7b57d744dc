#!/bin/sh
PGPASSWORD=$(cat /run/secrets/db-password)
export PGPASSWORD
# The service has no restart policy, so it stays down if it is started before its dependencies.
psql -qAtc 'SELECT count(*) FROM orders' || exit 1
trap 'kill $!; while pidof httpd >/dev/null; do sleep 0.1; done; exit 0' TERM
httpd -f -p 8080 -h /www &
wait
