# Runs in a container, with `sh -e`. It takes an action, and the ports of the container's Redis servers.
#   probe      succeeds if all servers accept commands from the container's own client
#   has-rules  succeeds if one of them has rules for saving
#   save       has each of them save, as it would if it stopped

action=$1
shift
for program in redis-cli valkey-cli keydb-cli redict-cli; do
  if command -v $program >/dev/null; then break; fi
done
ask() { $program -p "$port" "$@"; }

save() {
  while answer=$(ask save); [ "$answer" != OK ]; do
    case $answer in *"in progress"*) sleep 1 ;; *) echo "$answer"; exit 1 ;; esac
  done
}

for port; do
  # The client exits with 0 after an error, as when it lacks the password.
  rules=$(ask config get save)
  case $rules in save*) ;; *) echo "$rules"; exit 1 ;; esac

  # A server without rules is a cache, or has an append-only file. A dump would bring old keys back.
  [ "$rules" != save ] || continue
  case $action in
    has-rules) exit 0 ;;
    save) save ;;
  esac
done
[ "$action" != has-rules ]
