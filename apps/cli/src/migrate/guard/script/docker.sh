# The commands of docker itself.
# shellcheck disable=SC2119,SC2120,SC2154 # common.sh comes first.

# Sets _project to the guarded project that had the object $2 of the kind $1 in Docker.
find_project() {
  _project=" $_names"
  case $_project in
    *" $1:$2="*) _project=${_project#*" $1:$2="} _project=${_project%% *} ;;
    *) _project='' && return 1 ;;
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

# Tells whether a word can name a container, a volume or a network.
is_name() {
  case $1 in '' | *[!a-zA-Z0-9_.-]*) return 1 ;; esac
}

# Other words, such as the name of an image, name no container.
add_container() {
  ! is_name "${1#/}" || _containers="$_containers $1"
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
    # Docker takes a name such as db for the start of another container's ID, if it lacks that name.
    [ "${3-}" != "${_container#/}" ] && find_project container "${_container#/}" && set --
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

# Sets _volumes, _networks and _containers to those that the options of run or create name.
find_uses() {
  _volumes='' _networks='' _containers=''
  while [ $# -gt 0 ]; do
    _option=$1 _value=''
    shift
    case $_option in
      --*=*) _value=${_option#*=} _option=${_option%%=*} ;;
      -v?*) _value=${_option#-v} _value=${_value#=} _option=-v ;;
      --detach | --disable-content-trust | --init | --interactive | --no-healthcheck | \
        --oom-kill-disable | --privileged | --publish-all | --quiet | --read-only | --rm | \
        --sig-proxy | --tty | --use-api-socket) ;;
      --* | -[acehlmpuvw] | -[dit][acehlmpuvw] | -[dit][dit][acehlmpuvw] | -[dit][dit][dit][acehlmpuvw])
        case ${1--} in -*) ;; *) _value=$1 && shift ;; esac
        ;;
      -*) ;;
      # The words after the image belong to its command.
      *) return ;;
    esac
    case $_option:,$_value in
      -v:*:* | -[dit]*v:*:* | --volume:*:*) add_volume "${_value%%:*}" ;;
      --mount:*,src=*) _value=${_value#*src=} && add_volume "${_value%%,*}" ;;
      --mount:*,source=*) _value=${_value#*source=} && add_volume "${_value%%,*}" ;;
      --net:* | --network:*) is_name "$_value" && _networks="$_networks $_value" ;;
      --volumes-from:* | --link:*) add_container "${_value%%:*}" ;;
    esac
  done
}

# A source that starts with a dot is a path.
add_volume() {
  case $1 in .*) ;; *) is_name "$1" && _volumes="$_volumes $1" ;; esac
}

# Tells whether flotillad answers, and has the object at the path $1.
is_in_view() {
  find_view || return
  case $(http_get "$_view" "$1") in 200*) return 0 ;; esac
  return 1
}

# Tells whether a guarded project has the volume $1. Docker lacks its anonymous and its newer volumes.
is_volume_in_flotilla() {
  find_project volume "$1" && return
  if find_project anonymous-volume "$1" && is_for_this_docker; then
    refuse "volume $1 has moved to Flotilla under another name, and Docker has only its old files" \
      "use --volumes-from with the container of project $_project"
  fi
  [ "$(http_get "$_docker_socket" "/volumes/$1")" = 404 ] || return
  is_in_view "/volumes/$1" && return
  { find_view || ! is_for_this_docker; } && return 1

  # Docker would create an empty volume, although Flotilla may have the data.
  await_daemon
  find_view || refuse "Docker has no volume $1, and flotillad, which may have it, cannot be reached" \
    "start flotillad; if the volume is to be new, first run docker volume create $1"
  is_in_view "/volumes/$1"
}

# Notes that the command uses $1, which is in Flotilla. _project is its project, if that is known.
note_moved_use() {
  _subject=${_subject:-$1}
  ! is_among "$_moving" "$_project" || _switching=$1
}

# Sets _subject to a volume, network or container that has moved, if the command uses one.
# _foreign gets a volume that is not in Flotilla, and _switching anything that is being moved.
find_moved_use() {
  _subject='' _foreign='' _switching=''
  for _volume in $_volumes; do
    if is_volume_in_flotilla "$_volume"; then
      note_moved_use "volume $_volume"
    else
      _foreign=$_volume
    fi
  done
  for _network in $_networks; do
    find_project network "$_network" && note_moved_use "network $_network"
  done

  [ -n "$_containers" ] || return
  sort_containers
  for _container in $_left $_unknown; do
    if find_project container "$_container" || is_among "$_left" "$_container" ||
      is_in_view "/containers/$_container/json"; then
      note_moved_use "container $_container"
    fi
  done
}

# Docker has only an old copy of a moved volume, so a helper container for one runs in Flotilla.
route_run() {
  eval "find_uses $_operands"
  find_moved_use
  { [ -n "$_subject" ] && is_for_this_docker; } || exec "$_real" "$@"
  [ -z "$_switching" ] || refuse_moving "$_switching"
  # Flotilla would create an empty volume of that name, which no later command of Docker finds.
  [ -z "$_foreign" ] || refuse "$_subject has moved to Flotilla, but volume $_foreign has not" \
    "a container cannot use both engines, so mount a folder instead of $_foreign"
  run_in_flotilla "$_subject" "$_action $_operands"
}

# Only such a helper container is removed in Flotilla. For a service, rm could mean either copy.
route_removal() {
  eval "find_containers $_operands"
  sort_containers
  { [ -n "$_left$_unknown" ] && find_view && is_for_this_docker; } || return
  _helpers=''
  for _container in $_left $_unknown; do
    # shellcheck disable=SC2046 # The status, the state, the name and the project.
    set -- $(http_get "$_view" "/containers/${_container#/}/json")
    case ${1-}:${2-}:$# in
      200:running:4) eval "refuse_force \"\$3\" \"\$4\" $_operands" ;;
      200:*:3) is_among "$_left" "$_container" || _helpers="$_helpers $_container" ;;
    esac
  done
  [ "$_helpers" != "$_containers" ] || run_in_flotilla "container$_helpers" "rm $_operands"
}

# Docker would report that it has removed the container $1 of the project $2, which keeps running.
refuse_force() {
  _container=$1 _project=$2
  shift 2
  for _word; do
    case $_word in
      --force | --force=true | -f* | -[lv]f*)
        refuse "container $_container runs in Flotilla, where rm cannot remove a service" \
          "docker stop $_container stops it, and docker compose -p $_project down removes its project's containers" \
          "FLOTILLA_GUARD=off before this command removes Docker's old copy"
        ;;
    esac
  done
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
    is_name "$_word" && is_volume_in_flotilla "$_word" && is_for_this_docker || continue
    await_daemon
    find_view && run_on_view
    refuse_access "volume $_word"
  done
}

# Sets _action and _operands, which are the same for `container stop` and `stop`.
find_action() {
  _action=$_verb
  case $_verb:${1-} in
    ps:* | container:ps | container:ls | container:list | volume:ls | volume:list) _action=list ;;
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
    list) route_listing "$@" ;;
    create | run) route_run "$@" ;;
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
