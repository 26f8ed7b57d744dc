#!/bin/sh
# Requests each HOST:PORT concurrently, and prints it with the answer of who.sh, if there is one.
for target; do
  echo "$target $(timeout 60 wget -qO- "http://$target/cgi-bin/who" 2>/dev/null)" &
done
wait
