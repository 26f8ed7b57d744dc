#!/bin/sh
# Written by flotilla migrate. It sends the commands for a project that has moved to Flotilla there,
# and all others to Docker's Compose. FLOTILLA_GUARD=off sends all to Docker's Compose.
# "flotilla migrate to-docker" and "flotillad uninstall" remove this file.
#
# Variables start with an underscore, so that they replace none that a Compose file uses.
# shellcheck disable=SC2119,SC2120 # Functions set their own arguments with eval.

_moved=''
_moving=''
_original=''
_is_plugin=''
_docker_socket=''
_flotilla=''
_node_directory=''
_endpoint=''

refuse() {
  printf 'error: %s\n' "$1" >&2
  shift
  printf 'hint: %s\n' "$@" >&2
  exit 1
}

# Appends words to the variable $1, quoted for eval.
append() {
  _list=$1
  shift
  for _word; do
    case $_word in *\'*) _word=$(printf '%s.' "$_word" | sed "s/'/'\\\\''/g") _word=${_word%.} ;; esac
    eval "$_list=\"\$$_list '\$_word'\""
  done
}

# Sets _real to the Compose that would run without this file.
find_real() {
  _real=$_original
  [ -z "$_is_plugin" ] || [ -x "$_real" ] && return
  for _real in /usr/local/libexec /usr/lib /usr/libexec; do
    _real=$_real/docker/cli-plugins/docker-compose
    [ -x "$_real" ] && return
  done
  # Scripts that test for the plug-in must still find that there is none.
  if [ "$1" = docker-cli-plugin-metadata ]; then
    echo '{"SchemaVersion":"0.1.0","Vendor":"Flotilla","ShortDescription":"(not installed)"}'
    exit 0
  fi
  echo "docker: 'compose' is not a docker command." >&2
  exit 1
}

# Splits a command into _before (all words before the verb), _options (those of them that are not
# Docker's own), _unnamed_options (those without -p), _verb and _arguments. It notes the options that
# choose the engine and the project.
parse() {
  _before='' _options='' _unnamed_options='' _verb='' _arguments='' _engine_options='' _host='' _context=''
  _name=${COMPOSE_PROJECT_NAME-} _folder='' _first_file='' _env_file='' _has_stdin='' _has_pipe=''
  while [ $# -gt 0 ]; do
    _has_value=1
    case $1 in
      --*=*) _option=${1%%=*} _value=${1#*=} _count=1 ;;
      -[cfHlp]?*) _value=${1#??} _option=${1%"$_value"} _value=${_value#=} _count=1 ;;
      -[cfHlp] | --config | --context | --host | --log-level | --tlscacert | --tlscert | --tlskey | \
        --ansi | --env-file | --file | --parallel | --profile | --progress | --project-directory | \
        --project-name | --workdir)
        [ $# -gt 1 ] || return
        _option=$1 _value=$2 _count=2
        ;;
      -* | compose) _option=$1 _value='' _count=1 _has_value='' ;;
      *)
        _verb=$1
        shift
        append _arguments "$@"
        return
        ;;
    esac
    append _before "$1"
    [ "$_count" = 1 ] || append _before "$2"
    shift "$_count"
    note_option
  done
}

note_option() {
  case $_option in
    -H | --host) _host=$_value ;;
    -c | --context) _context=$_value ;;
    --config) append _engine_options --config "$_value" ;;
    -p | --project-name) _name=$_value ;;
    --project-directory) _folder=$_value ;;
    -f | --file) _first_file=${_first_file:-$_value} ;;
    --env-file) _env_file=$_value ;;
  esac
  case $_option in
    -f | --file | --env-file)
      case $_value in
        - | /dev/stdin) _has_stdin=1 ;;
        *) [ -p "$_value" ] && _has_pipe=1 ;;
      esac
      ;;
  esac
  case $_option in
    compose | -[cDHl] | --config | --context | --debug | --host | --log-level | --tls* | --all-resources) ;;
    -p | --project-name) append _options "$_option" "$_value" ;;
    *)
      append _options "$_option" ${_has_value:+"$_value"}
      append _unnamed_options "$_option" ${_has_value:+"$_value"}
      ;;
  esac
}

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

# Sets _name, unless the files cannot be loaded. Docker's Compose then fails by itself.
find_name() {
  # A pipe can be read only once.
  if [ -z "$_name" ] && [ -z "$_has_pipe" ]; then
    _input=/dev/null
    if [ -n "$_has_stdin" ]; then
      _input=$(mktemp) && cat >"$_input" && exec <"$_input" || exit
    fi
    if _config=$(real_config 2>/dev/null); then
      _name=$(printf '%s\n' "$_config" | sed -n 's/^name: //p')
      [ -n "$_name" ] || _name=$(name_in_compose_1 2>/dev/null)
    fi
    [ -z "$_has_stdin" ] || rm -f "$_input"
  fi
  _name=$(printf %s "$_name" | LC_ALL=C tr '[:upper:]' '[:lower:]' | LC_ALL=C tr -cd 'a-z0-9_-')
}

is_among() {
  case " $1 " in *" ${_name:-?} "*) return 0 ;; esac
  return 1
}

# Tells whether the command is for the Docker from which the projects have moved.
is_for_this_docker() {
  [ -n "$_context" ] || _host=${_host:-${DOCKER_HOST-}}
  if [ -z "$_host" ]; then
    eval "set -- $_engine_options context inspect --format '{{.Endpoints.docker.Host}}'"
    _host=$("${DOCKER_CLI_PLUGIN_ORIGINAL_CLI_COMMAND:-docker}" "$@" ${_context:+"$_context"} 2>/dev/null </dev/null)
  fi
  case $_host in
    '') return 0 ;;
    unix://*) [ "$(readlink -f "${_host#unix://}")" = "$(readlink -f "$_docker_socket")" ] ;;
    *) return 1 ;;
  esac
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
  [ -z "$_is_plugin" ] && [ "$_options" != "$_unnamed_options" ] || return 0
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

# Waits while systemd is starting flotillad, because at a boot the project's service may come first.
# A flotillad that is stopped or stopping, as at a shutdown, has no such job and causes no wait.
await_daemon() {
  _seconds=0
  while :; do
    _jobs=$(systemctl list-jobs --no-legend --full 'flotillad*.service' 2>/dev/null </dev/null)
    case $_jobs in
      *start\ *running*) _limit=300 ;;
      # The caller itself may be ordered before flotillad, and then holds up the boot.
      *start\ *waiting*) _limit=120 ;;
      *)
        # It has no job between a crash and its next start.
        _units=$(systemctl list-units --no-legend --state=activating 'flotillad*.service' 2>/dev/null </dev/null)
        [ -n "$_units" ] || return 0
        _limit=30
        ;;
    esac
    [ "$_seconds" -lt "$_limit" ] || return 0
    [ "$_seconds" -gt 0 ] || echo "Waiting for flotillad to start" >&2
    sleep 1
    _seconds=$((_seconds + 1))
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

run_in_flotilla() {
  _moved_text="project $_name has moved to Flotilla, and Docker must not run it"
  eval "set -- $_flotilla"
  for _file; do
    [ -r "$_file" ] || refuse "$_moved_text, but $_file cannot be run" \
      "run the command as root; if Flotilla was reinstalled, first run flotilla migrate from-docker $_name"
  done
  await_daemon
  if [ -n "$_endpoint" ]; then
    [ -w "${_endpoint#unix://}" ] || refuse "$_moved_text, but $_endpoint cannot be reached" \
      "run the command as root, and check that flotillad runs"
    # The user's present context may be another cluster.
    unset FLOTILLA_CONTEXT FLEETCTL_CONTEXT FLOTILLA_TUNNEL FLEETCTL_TUNNEL
    export FLOTILLA_ENDPOINT="$_endpoint"
  fi
  # The PATH of cron may lack Node.js.
  export PATH="$_node_directory:$PATH" COMPOSE_PROJECT_NAME="$_name" FLOTILLA_GUARD=forwarded

  _compose="$_flotilla docker compose $_options"
  [ "$_verb" = up ] && [ -z "$_detaches" ] && run_attached
  eval "exec $_compose \"\$_verb\" $_arguments"
}

find_real "${1-}"
[ "${FLOTILLA_GUARD-}" = off ] && exec "$_real" "$@"
parse "$@"
case $_verb in
  '' | docker-cli-plugin-metadata | __complete* | completion | help | ls | version) exec "$_real" "$@" ;;
esac
find_name
{ is_among "$_moved $_moving" && is_for_this_docker; } || exec "$_real" "$@"

is_among "$_moving" && refuse "project $_name is being moved between Docker and Flotilla" \
  "wait for flotilla migrate, or run it again if it was interrupted"
case $_verb in
  down)
    eval "refuse_deletion $_arguments"
    adapt_down
    ;;
  up | start) eval "adapt_start $_arguments" ;;
esac
run_in_flotilla
