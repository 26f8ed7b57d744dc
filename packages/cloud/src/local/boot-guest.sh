# Runs in the server's network. Fixed MAC addresses keep ARP caches valid when an address is reused.

nsenter --net=/proc/self/fd/3 flock "$LOCK" sh -ec '
  ip link show "$BRIDGE" >/dev/null 2>&1 || ip link add "$BRIDGE" address "$MAC:01" type bridge
  ip address replace "$NETWORK.1/24" dev "$BRIDGE"
  ip link set "$BRIDGE" up
  ip link add "$PORT" type veth peer name eth0 address "$MAC:$(printf %02x "$NUMBER")" netns "$1"
  ip link set "$PORT" master "$BRIDGE" up' plug $$
exec 3<&-
ip link set lo up
ip address add "$NETWORK.$NUMBER/24" dev eth0
ip link set eth0 up
ip route add default via "$NETWORK.1"
printf %s "$NAME" >/proc/sys/kernel/hostname
exec unshare --pid --fork --kill-child --mount-proc sh -ec "$INIT" init "$@"
