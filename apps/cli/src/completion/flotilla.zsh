#compdef flotilla
_flotilla() {
  local -a found names
  found=("${(@f)$(flotilla complete -- "${(@)words[2,CURRENT]}" 2>/dev/null)}")
  names=("${(@)found%%$'\t'*}")
  found=("${(@)found/$'\t'/  -- }")
  [[ -n $names ]] && compadd -l -d found -a names || _files
}
# Read from a folder of $fpath this is the function itself, and has to answer at once.
if [[ $funcstack[1] == _flotilla ]]; then _flotilla "$@"; else compdef _flotilla flotilla; fi
