#!/bin/sh
# The program of every container. It records its starts, serves HTTP, and exits on a signal.
trap 'exit 0' TERM USR1
trap 'exit 3' USR2
export NAME="$1"

[ -e /identity ] || cat /proc/sys/kernel/random/uuid >/identity
echo "$VERSION" >>/starts
[ ! -d /data ] || echo "$VERSION" >>/data/starts
echo "version $VERSION starts"
httpd -h /www

# This process tells the observer that the start is complete.
sh -c 'sleep 86400; exit' ready "$NAME" &
wait
