# Follows Galera's rule: only the very first member, or the last one to have left, may found the cluster.
set -e
state=/var/lib/mysql/grastate.dat
options=("--wsrep-node-address=$HOSTNAME")
if [ ! -e $state ]; then
  [ "$HOSTNAME" != node1 ] || options+=(--wsrep-new-cluster)
elif grep -q 'safe_to_bootstrap: 1' $state; then
  options+=(--wsrep-new-cluster)
elif grep -q 'seqno: *-1' $state; then
  # After a crash, the members restore their cluster by themselves once all of them are back.
  options+=($(galera_recovery))
fi
exec docker-entrypoint.sh mariadbd "${options[@]}"
