# Succeeds if a file below $0 can be copied into the directory $1 as a reflink.

probe=$(mktemp -p "$1" .flotilla-XXXXXX) &&
  trap 'rm -f "$probe"' EXIT &&
  file=$(find "$0" -type f -size +0 -print -quit) &&
  cp --reflink=always -- "$file" "$probe"
