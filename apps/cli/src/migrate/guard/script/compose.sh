# The commands of Compose.
# shellcheck disable=SC2119,SC2120,SC2154 # common.sh comes first.

# Prints the project's files as Docker's Compose resolves them, even if a variable is missing.
real_config() (
  unset DOCKER_CLI_PLUGIN_SOCKET
  eval "set -- $_before"
  FLOTILLA_GUARD=off "$_real" "$@" config <"$_input" ||
    FLOTILLA_GUARD=off "$_real" "$@" config --no-interpolate <"$_input"
)

# Prints the name that Compose 1 gives a project: the one in its env file, or its folder's.
name_in_compose_1() (
  _first_file=${_first_file:-${COMPOSE_FILE-}}
  [ -n "$_first_file" ] && _folder=${_folder:-$(dirname -- "${_first_file%%:*}")}
  case $_env_file in '' | /*) ;; *) _env_file=$PWD/$_env_file ;; esac
  CDPATH='' cd -P -- "${_folder:-.}" || exit
  while [ -z "$_folder" ] && [ "$PWD" != / ]; do
    for _file in docker-compose.yml docker-compose.yaml compose.yml compose.yaml; do
      [ -e "$_file" ] && break 2
    done
    cd ..
  done
  _given=$(sed -n 's/ #.*//; s/^ *\(export \)\{0,1\} *COMPOSE_PROJECT_NAME *=//p' "${_env_file:-.env}" | tail -n 1)
  printf '%s\n' "${_given:-${PWD##*/}}"
)

# Tells whether Compose would leave a name as it is.
is_plain() {
  case $1 in [_-]* | *[!abcdefghijklmnopqrstuvwxyz0-9_-]*) return 1 ;; esac
}

mounts_volumes() {
  is_among 'create restart run start up' "$_verb"
}

# Tells, without the time that Compose takes to load them, that the files cannot name a moved project.
# For a verb that mounts volumes, they cannot name a moved volume either.
is_surely_unmoved() (
  [ -z "$_name$_folder$_env_file$_has_stdin$_has_pipe${COMPOSE_FILE-}${COMPOSE_ENV_FILES-}" ] || exit
  eval "set -- $_files"
  if [ $# = 0 ]; then
    for _file in compose*.y*ml docker-compose*.y*ml; do [ ! -f "$_file" ] || set -- "$@" "$_file"; done
    # Compose would search the parents.
    [ -f compose.yaml ] || [ -f compose.yml ] || [ -f docker-compose.yml ] || [ -f docker-compose.yaml ] || exit
  fi
  case $1 in */*) _folder=${1%/*}/ ;; *) _folder=./ ;; esac
  for _file in .env "$_folder.env"; do [ ! -e "$_file" ] || set -- "$@" "$_file"; done

  _values='[$*>|\]'
  for _project in $_moved $_moving; do _values="$_values|$_project"; done
  grep -qsiE "COMPOSE_|(^|[^_a-z])name[\"' ]*:[[:space:]]*(\$|#|.*($_values))" -- "$@"
  [ $? = 1 ] || exit
  if mounts_volumes; then
    grep -qsE "external|include|extends|(^|[^_a-z])name[\"' ]*:" -- "$@"
    [ $? = 1 ] || exit
  fi

  CDPATH='' cd -- "$_folder" || exit
  _given=${PWD##*/}
  cd -P . || exit
  for _name in "$_given" "${PWD##*/}"; do
    is_plain "$_name" && ! is_among "$_moved $_moving" "$_name" || exit
  done
) 2>/dev/null

# Sets _config, at most once. It stays empty if the files cannot be loaded, and Docker's Compose then fails by itself.
load_config() {
  # A pipe can be read only once.
  [ -z "$_is_loaded$_has_pipe" ] || return 0
  _is_loaded=1 _input=/dev/null
  if [ -n "$_has_stdin" ]; then
    _input=$(mktemp) && cat >"$_input" && exec <"$_input" || exit
  fi
  _config=$(real_config 2>/dev/null) || _config=''
  [ -z "$_has_stdin" ] || rm -f "$_input"
}

# Sets _name, unless the files cannot be loaded.
find_name() {
  [ -n "$_name" ] || load_config
  if [ -z "$_name" ] && [ -n "$_config" ]; then
    _name=$(printf '%s\n' "$_config" | sed -n 's/^name: //p')
    [ -n "$_name" ] || _name=$(name_in_compose_1 2>/dev/null)
  fi
  is_plain "$_name" ||
    _name=$(printf %s "$_name" | LC_ALL=C tr '[:upper:]' '[:lower:]' | LC_ALL=C tr -cd 'a-z0-9_-')
}

# A project that has stayed would get Docker's old files of a volume that has moved.
refuse_moved_volumes() {
  load_config
  for _volume in $(printf '%s\n' "$_config" | sed -n '/^volumes:/,/^[a-z]/s/^    name: //p'); do
    find_project volume "$_volume" || continue
    refuse "volume $_volume has moved to Flotilla with project $_project, and Docker has only its old files" \
      "run project $_name in Flotilla too, with flotilla compose up"
  done
}

# The same command may be meant for Docker's old copy, and must not delete the present data.
refuse_deletion() {
  for _word; do
    case $_word in
      --volume* | --rmi* | -v*)
        refuse "project $_name has moved to Flotilla, so down $_word could mean either copy" \
          "flotilla compose down $_word deletes from Flotilla, which has the present data" \
          "FLOTILLA_GUARD=off before this command deletes from Docker's old copy"
        ;;
    esac
  done
}

# With -p and no -f, Compose 2 removes all containers. Compose 1 still reads its files, and keeps orphans.
adapt_down() {
  [ "$_role" = standalone ] && [ "$_options" != "$_unnamed_options" ] || return 0
  case $("$_real" version --short 2>/dev/null </dev/null) in
    1.*) _options=$_unnamed_options ;;
  esac
}

# Rewrites _arguments without the options that Flotilla would refuse, because a script whose up
# fails after its down leaves the project down. It notes _services, and whether Docker would detach.
adapt_start() {
  _arguments='' _services='' _detaches=''
  while [ $# -gt 0 ]; do
    case $_verb:$1 in
      *:--attach | *:--no-attach | start:--wait-timeout) [ $# -gt 1 ] && shift ;;
      *:--attach[=-]* | *:--no-attach=* | *:--always-recreate-deps | start:--wait*) ;;
      *:-V | *:--renew-anon-volumes | *:-w | *:--watch) echo "warning: Flotilla ignores $1" >&2 ;;
      *:-dV | *:-Vd) shift && set -- - -d -V "$@" ;;
      *:-t | *:--timeout | *:--wait-timeout | *:--pull | *:--scale | *:--exit-code-from)
        append _arguments "$1" ${2:+"$2"}
        [ "$1" = --exit-code-from ] && _detaches=1
        [ $# -gt 1 ] && shift
        ;;
      *:-d* | *:--detach* | *:--wait | *:--no-start | *:--dry-run | *:--abort-* | *:--exit-code-from=* | *:--help)
        append _arguments "$1"
        _detaches=1
        ;;
      *:-*) append _arguments "$1" ;;
      *)
        append _arguments "$1"
        append _services "$1"
        ;;
    esac
    shift
  done
}

has_docker_socket() {
  grep -qsF -- "$DOCKER_CLI_PLUGIN_SOCKET" /proc/net/unix
}

# Docker's command passes no signal to a plug-in, but closes a socket. This turns that into a signal.
relay_docker_signal() {
  while :; do
    kill -0 $$ || return
    # One read of the list can miss a socket while others come and go.
    has_docker_socket || has_docker_socket || has_docker_socket || break
    sleep 1
  done
  kill $$
}

# Runs an up without -d. Like Docker's, it lasts as long as the containers, and a signal stops them.
run_attached() {
  _is_signalled='' _child='' _relay=''
  trap '_is_signalled=1; [ -z "$_child" ] || kill "$_child" 2>/dev/null' INT TERM
  if [ -n "${DOCKER_CLI_PLUGIN_SOCKET-}" ] && has_docker_socket; then
    relay_docker_signal >/dev/null 2>&1 &
    _relay=$!
  fi
  eval "$_compose up $_arguments"
  _status=$?
  # A forwarded stop with only -p would also reach the services that this up has not started.
  unset FLOTILLA_GUARD
  # Files from a pipe cannot be read again.
  [ -z "$_has_stdin$_has_pipe" ] || _compose="$_flotilla docker compose -p $_name"

  if [ "$_status" = 0 ]; then
    # The shell runs a trap at once only while it is in wait.
    eval "exec $_compose stay-attached $_services" &
    _child=$!
    [ -z "$_is_signalled" ] || kill "$_child"
    wait "$_child" 2>/dev/null
    _status=$?
    case $_status in 130 | 143) _is_signalled=1 ;; esac
  fi
  [ -z "$_relay" ] || kill "$_relay" 2>/dev/null
  [ -n "$_is_signalled" ] || exit "$_status"
  eval "exec $_compose stop $_services"
}

run_compose_in_flotilla() {
  require_flotilla "project $_name"
  await_daemon
  if ! find_access; then
    # Docker gave this user the containers of this machine, and those verbs need no more.
    is_among 'cp exec kill logs port ps restart start stop top' "$_verb" && find_view && run_on_view
    refuse_access "project $_name"
  fi
  export COMPOSE_PROJECT_NAME="$_name" FLOTILLA_GUARD=forwarded

  _compose="$_flotilla docker compose $_options"
  [ "$_verb" = up ] && [ -z "$_detaches" ] && run_attached
  eval "exec $_compose \"\$_verb\" $_arguments"
}

route_compose() {
  # The plug-in's wrapper need not decide again.
  [ "$_role" != docker ] || export FLOTILLA_GUARD=off
  case $_verb in
    '' | docker-cli-plugin-metadata | __complete* | completion | help | version) exec "$_real" "$@" ;;
    ls) route_listing "$@" ;;
  esac
  is_surely_unmoved && exec "$_real" "$@"
  _config='' _is_loaded=''
  find_name
  if ! is_among "$_moved $_moving" "$_name"; then
    if mounts_volumes && is_for_this_docker; then refuse_moved_volumes; fi
    exec "$_real" "$@"
  fi
  is_for_this_docker || exec "$_real" "$@"

  is_among "$_moving" "$_name" && refuse_moving "project $_name"
  case $_verb in
    down)
      eval "refuse_deletion $_arguments"
      adapt_down
      ;;
    up | start) eval "adapt_start $_arguments" ;;
  esac
  run_compose_in_flotilla
}
