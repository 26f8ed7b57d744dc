#!/bin/sh
# Written by flotilla migrate. It sends the commands for a project that has moved to Flotilla there,
# and all others to Docker. FLOTILLA_GUARD=off sends all to Docker.
# "flotilla migrate to-docker" and "flotillad uninstall" remove this file.
#
# Variables start with an underscore, so that they replace none that a Compose file uses.
# shellcheck disable=SC2119,SC2120 # Functions set their own arguments with eval.

_moved=''
_moving=''
_names=''
_original=''
_role=''
_docker_socket=''
_docker_group=''
_sockets=''
_flotilla=''
_node_directory=''
_endpoint=''
_http_get=''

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

# Sets _real to the program that would run without this file.
find_real() {
  _real=$_original
  [ "$_role" != plugin ] || [ -x "$_real" ] && return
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
  _compose_word='' _files=''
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
    compose) _compose_word=compose ;;
    -H | --host) _host=$_value ;;
    -c | --context) _context=$_value ;;
    --config) append _engine_options --config "$_value" ;;
    -p | --project-name) _name=$_value ;;
    --project-directory) _folder=$_value ;;
    -f | --file) _first_file=${_first_file:-$_value} && append _files "$_value" ;;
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

# Tells whether the list $1 has the word $2.
is_among() {
  case " $1 " in *" ${2:-?} "*) return 0 ;; esac
  return 1
}

# Tells whether the command is for the Docker from which the projects have moved.
is_for_this_docker() {
  [ -n "$_context" ] || _host=${_host:-${DOCKER_HOST-}}
  if [ -z "$_host" ]; then
    eval "set -- $_engine_options context inspect --format '{{.Endpoints.docker.Host}}'"
    _host=$(FLOTILLA_GUARD=off "${DOCKER_CLI_PLUGIN_ORIGINAL_CLI_COMMAND:-docker}" "$@" ${_context:+"$_context"} 2>/dev/null </dev/null)
  fi
  case $_host in
    '') return 0 ;;
    unix://*) [ "$(readlink -f "${_host#unix://}")" = "$(readlink -f "$_docker_socket")" ] ;;
    *) return 1 ;;
  esac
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

# Prints a line for each path that it requests from the socket $1. See http-get.pl.
http_get() {
  PERL_BADLANG=0 perl -e "$_http_get" -- "$@" 2>/dev/null </dev/null
}

# Sets _view to flotillad's socket that has the containers of both engines. Fails if none answers.
find_view() {
  _view=$_sockets/root.sock
  [ -w "$_view" ] || _view=$_sockets/docker.sock
  case $(http_get "$_view" /_ping) in 200*) return 0 ;; esac
  return 1
}

# Runs the verb with Docker's own program on that socket, so its options and output are Docker's.
run_on_view() {
  unset DOCKER_CONTEXT DOCKER_TLS DOCKER_TLS_VERIFY
  export DOCKER_HOST="unix://$_view" FLOTILLA_GUARD=off
  eval "exec \"\$_real\" $_engine_options $_compose_word $_options \"\$_verb\" $_arguments"
}

# Runs a command that lists containers. Without flotillad, it lists those of Docker, and then fails.
route_listing() {
  is_for_this_docker || exec "$_real" "$@"
  find_view && run_on_view
  [ -w "$_docker_socket" ] || exec "$_real" "$@"
  await_daemon
  find_view && run_on_view
  "$_real" "$@" || exit
  refuse "flotillad does not answer, so the list lacks the projects that have moved" \
    "check that flotillad runs"
}

# Points the flotilla command at this server, with the caller's rights. Fails if the caller has none.
find_access() {
  # The PATH of cron may lack Node.js.
  export PATH="$_node_directory:$PATH"
  [ -n "$_endpoint" ] || return 0
  # The user's present context may be another cluster.
  unset FLOTILLA_CONTEXT FLEETCTL_CONTEXT FLOTILLA_TUNNEL FLEETCTL_TUNNEL FLOTILLA_ENDPOINT FLEETCTL_ENDPOINT
  if [ -w "${_endpoint#unix://}" ]; then
    export FLOTILLA_ENDPOINT="$_endpoint"
    return 0
  fi
  case $(http_get "$_sockets/api.sock" /flotilla/v1/cluster) in
    200*) export FLOTILLA_ENDPOINT="unix://$_sockets/api.sock" ;;
    403*) FLOTILLA_CONTEXT=$(eval "$_flotilla context find \"\$_sockets/ca.crt\"" 2>/dev/null </dev/null) &&
      export FLOTILLA_CONTEXT ;;
    *) return 1 ;;
  esac
}

# Refuses the command, which is about $1, unless the flotilla command can be run.
require_flotilla() {
  _subject=$1
  eval "set -- $_flotilla"
  for _file; do
    [ -r "$_file" ] || refuse "$_subject has moved to Flotilla, but $_file cannot be run" \
      "if Flotilla was reinstalled, run flotilla migrate from-docker as root"
  done
}

# Refuses a command about $1 for which the caller has no access, and gives the reason.
refuse_access() {
  find_view && refuse "$1 has moved to Flotilla, where this command can change other machines" \
    "as root, run flotilla context create $(id -un) --role deploy, and as this user, run the command that it prints"
  refuse "$1 has moved to Flotilla, but flotillad cannot be reached" \
    "check that flotillad runs, and that this user may use Docker"
}

refuse_moving() {
  refuse "$1 is being moved between Docker and Flotilla" \
    "wait for flotilla migrate, or run it again if it was interrupted"
}
