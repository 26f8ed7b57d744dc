# The commands of docker itself.
# shellcheck disable=SC2119,SC2120,SC2154 # common.sh comes first.

# Sets _project to the guarded project that had the object $2 of the kind $1 in Docker.
find_project() {
  _project=" $_names"
  case $_project in
    *" $1:$2="*) _project=${_project#*" $1:$2="} _project=${_project%% *} ;;
    *) return 1 ;;
  esac
}

# Sets _containers to the containers that the arguments of the verb $_action name.
find_containers() {
  _containers=''
  while [ $# -gt 0 ]; do
    case $_action:$1 in
      exec:-[euw] | exec:-[dit][euw] | exec:-[dit][dit][euw] | logs:-n | logs:-[ft]n | inspect:-f | inspect:-sf | \
        stop:-[st] | restart:-[st] | kill:-s | export:-o | commit:-[acm] | *:--author | *:--change | \
        *:--detach-keys | *:--env | *:--env-file | *:--format | *:--message | *:--output | *:--signal | \
        *:--since | *:--tail | *:--time | *:--timeout | *:--type | *:--until | *:--user | *:--workdir)
        [ $# -gt 1 ] && shift
        ;;
      *:-* | cp:[./]*) ;;
      cp:*:*) add_container "${1%%:*}" ;;
      cp:*) ;;
      *)
        add_container "$1"
        is_among 'attach commit exec port top' "$_action" && return
        ;;
    esac
    shift
  done
}

# Other words, such as the name of an image, name no container.
add_container() {
  case ${1#/} in '' | *[!a-zA-Z0-9_.-]*) ;; *) _containers="$_containers $1" ;; esac
}

# Asks Docker about _containers. It sets _left to those that a moved project has left there or had
# there, and _unknown to the others that Docker lacks. A container that runs in Docker is Docker's.
sort_containers() {
  _left='' _unknown='' _paths=''
  for _container in $_containers; do _paths="$_paths /containers/${_container#/}/json"; done
  # shellcheck disable=SC2086 # The paths have no spaces.
  _answers=$(http_get "$_docker_socket" $_paths)
  for _container in $_containers; do
    _line=${_answers%%"$_newline"*} _answers=${_answers#*"$_newline"}
    # shellcheck disable=SC2086 # The status, the state, the name and the project.
    set -- $_line
    case ${1-}:${2-} in
      200:running | 200:paused | 200:restarting) ;;
      200:*) { is_among "$_moved $_moving" "${4-}" || find_project container "${3-}"; } && _left="$_left $_container" ;;
      *) if find_project container "${_container#/}"; then _left="$_left $_container"; else _unknown="$_unknown $_container"; fi ;;
    esac
  done
}

# Without flotillad, Docker still gets its part of a command. It must not answer for an old copy.
run_for_docker_only() {
  _has_others=''
  for _container in $_containers; do is_among "$_left" "$_container" || _has_others=1; done
  if [ -n "$_has_others" ] && [ "$_action" != cp ]; then
    eval "set -- $_arguments"
    for _word; do
      shift
      is_among "$_left" "$_word" || set -- "$@" "$_word"
    done
    eval "\"\$_real\" $_before \"\$_verb\" \"\$@\""
  fi
  refuse_access "container${_left}"
}

route_containers() {
  eval "find_containers $_operands"
  [ -n "$_containers" ] || exec "$_real" "$@"
  sort_containers
  { [ -n "$_left$_unknown" ] && is_for_this_docker; } || exec "$_real" "$@"
  find_view && run_on_view
  [ -n "$_left" ] || exec "$_real" "$@"
  await_daemon
  find_view && run_on_view
  run_for_docker_only
}

# Sets _subject and _project if the arguments of run use a volume, network or container that has moved.
find_moved_use() {
  _containers=''
  while [ $# -gt 0 ]; do
    case $1 in
      --*=*) _option=${1%%=*} _value=${1#*=} ;;
      -v?*) _option=-v _value=${1#-v} ;;
      *) _option=$1 _value=${2-} ;;
    esac
    shift
    case $_option:,$_value in
      -v:* | -[it]v:* | -[it][it]v:* | --volume:*) _kind=volume _value=${_value%%:*} ;;
      --mount:*,src=*) _kind=volume _value=${_value#*src=} _value=${_value%%,*} ;;
      --mount:*,source=*) _kind=volume _value=${_value#*source=} _value=${_value%%,*} ;;
      --net:* | --network:*) _kind=network ;;
      --volumes-from:* | --link:*) add_container "${_value%%:*}" && continue ;;
      *) continue ;;
    esac
    _subject="$_kind $_value"
    find_project "$_kind" "$_value" && return
  done

  [ -n "$_containers" ] || return
  sort_containers
  for _container in $_left $_unknown; do
    _subject="container $_container"
    find_project container "$_container" && return
    _project=''
    is_among "$_left" "$_container" && return
    find_view && case $(http_get "$_view" "/containers/$_container/json") in 200*) return 0 ;; esac
  done
  return 1
}

# Docker has only an old copy of a moved volume, so a helper container for one runs in Flotilla.
route_run() {
  { eval "find_moved_use $_operands" && is_for_this_docker; } || exec "$_real" "$@"
  is_among "$_moving" "$_project" && refuse_moving "$_subject"
  run_in_flotilla "$_subject" "run $_operands"
}

# Only such a helper container is removed in Flotilla. For a service, rm could mean either copy.
route_removal() {
  eval "find_containers $_operands"
  sort_containers
  { [ -n "$_unknown" ] && [ "$_unknown" = "$_containers" ] && find_view; } || return
  for _container in $_unknown; do
    # shellcheck disable=SC2046 # The status, the state, the name and the project.
    set -- $(http_get "$_view" "/containers/${_container#/}/json")
    [ "${1-}:$#" = 200:3 ] || return
  done
  is_for_this_docker && run_in_flotilla "container$_unknown" "rm $_operands"
}

# Runs flotilla docker with the quoted words $2. $1 is the subject of a refusal.
run_in_flotilla() {
  require_flotilla "$1"
  await_daemon
  find_access || refuse_access "$1"
  eval "exec $_flotilla docker $2"
}

route_volumes() {
  eval "set -- $_operands"
  for _word; do
    find_project volume "$_word" && is_for_this_docker || continue
    await_daemon
    find_view && run_on_view
    refuse_access "volume $_word"
  done
}

# Sets _action and _operands, which are the same for `container stop` and `stop`.
find_action() {
  _action=$_verb
  case $_verb:${1-} in
    container:ls | container:list) _action='ps' ;;
    container:?*) _action=$1 && shift ;;
    volume:inspect) _action=inspect-volume && shift ;;
  esac
  _operands=''
  append _operands "$@"
}

route_docker() {
  case ${_host:-${DOCKER_HOST-}} in '' | unix://*) ;; *) [ -n "$_context" ] || exec "$_real" "$@" ;; esac
  eval "find_action $_arguments"
  case $_action in
    ps) route_listing "$@" ;;
    run) route_run "$@" ;;
    rm) route_removal ;;
    inspect-volume) route_volumes ;;
    attach | commit | cp | diff | exec | export | inspect | kill | logs | pause | port | restart | \
      start | stats | stop | top | unpause | wait)
      route_containers "$@"
      ;;
  esac
  exec "$_real" "$@"
}

# Docker's package has been removed, and has left this file.
route_without_docker() {
  _words=''
  append _words "$@"
  [ -z "$_compose_word" ] || export FLOTILLA_GUARD=forwarded
  run_in_flotilla 'every project' "$_words"
}
