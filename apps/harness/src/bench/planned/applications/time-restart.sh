#!/bin/sh
# Prints how many milliseconds a server takes from its stop signal to its successor's first answer.
# Usage: time-restart.sh SIGNAL COMMAND...
signal=$1
shift

start() {
  # Apache signals its whole process group.
  setsid "$@" >/dev/null 2>&1 &
  server=$!
  timeout 60 sh -c 'until curl -sf -o /dev/null http://127.0.0.1/; do sleep 0.02; done' || exit 1
}

start "$@"
began=$(date +%s%3N)
kill -s "$signal" "$server"
wait "$server"
start "$@"
echo $(($(date +%s%3N) - began))
