# Takes the lock of the set-up. A step can outlive its connection, so a repeated one waits for it.

exec 9>/run/flotilla-setup.lock
if command -v flock >/dev/null && ! flock -w 600 9; then
  echo "an earlier set-up is still running" >&2; exit 1
fi
