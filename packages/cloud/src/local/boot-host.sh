# Runs on the host, and removes the bridge with its last server.

exec 3</proc/self/ns/net
unshare --net --uts sh -ec "$GUEST" guest "$@"
flock "$LOCK" sh -c '
  ip link delete "$PORT"
  [ -n "$(ip -o link show master "$BRIDGE")" ] || ip link delete "$BRIDGE"' 2>/dev/null
