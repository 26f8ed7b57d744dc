# shellcheck disable=SC2154 # The other parts come first.
_newline='
'
find_real "${1-}"
[ "${FLOTILLA_GUARD-}" = off ] && exec "$_real" "$@"
parse "$@"
if [ "$_role" = docker ]; then
  [ -x "$_real" ] || route_without_docker "$@"
  [ -n "$_compose_word" ] || route_docker "$@"
fi
route_compose "$@"
