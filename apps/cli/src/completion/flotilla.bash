_flotilla() {
  local line=${COMP_LINE:0:COMP_POINT} words cur begun
  read -ra words <<< "$line"
  [[ $line == *[[:space:]] ]] && words+=("")
  cur=${words[-1]}
  # Bash also splits words at @ and :, and expects only the part after the last of them.
  begun=${cur%"${cur##*[@:=]}"}
  mapfile -t COMPREPLY < <(flotilla complete -- "${words[@]:1}" 2>/dev/null)
  COMPREPLY=("${COMPREPLY[@]%%$'\t'*}")
  COMPREPLY=("${COMPREPLY[@]#"$begun"}")
}
complete -o default -F _flotilla flotilla
