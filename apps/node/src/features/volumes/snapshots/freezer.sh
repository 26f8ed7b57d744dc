# Freezes cgroups, takes snapshots and thaws them. It takes the cgroups, `--`, and pairs of a subvolume and
# its snapshot. Without pairs, it waits for the end of its input instead. It is a process of its own, so that
# the cgroups are thawed at once even if flotillad is busy or killed.

set -e
newline='
'
IFS=$newline; set -f; cgroups=
while [ "$1" != -- ]; do cgroups=$cgroups$1$newline; shift; done; shift
trap 'for cgroup in $cgroups; do echo 0 >"$cgroup/cgroup.freeze" || :; done' EXIT
trap 'exit 1' HUP INT TERM PIPE
for cgroup in $cgroups; do echo 1 >"$cgroup/cgroup.freeze"; done
for cgroup in $cgroups; do
  # A process freezes only once its system call returns, and a sync on a busy disk takes long.
  tries=0
  until grep -q '^frozen 1' "$cgroup/cgroup.events"; do
    [ $((tries += 1)) -lt 3000 ] || { echo "cannot freeze $cgroup" >&2; exit 1; }
    sleep 0.01
  done
done
if [ $# -eq 0 ]; then echo frozen; read -r _ || :; fi
while [ $# -gt 0 ]; do btrfs subvolume snapshot -r "$1" "$2" >/dev/null; shift 2; done
