# Connects to a TCP port, if one is given, and prints the tables that probes.ts reads.
# shellcheck disable=SC2154,SC2016 # probes.ts sets $address and $port.

# The connection stays open for a while, so that the other end can be searched for it.
hold='exec 3<>"/dev/tcp/$0/$1" && readlink /proc/self/fd/3 && { sleep 15 </dev/null >/dev/null & }'
[ -z "$address" ] || timeout 3 bash -c "$hold" "$address" "$port" 2>/dev/null || :
grep -hs ' 01 ' /proc/net/tcp /proc/net/tcp6 || :
cat /proc/net/arp
