# Runs its arguments in the background. Nothing reads their exit code, so a missing program must fail
# beforehand.

case $1 in */*) [ -f "$1" ] && [ -x "$1" ] ;; *) command -v "$1" >/dev/null ;; esac ||
{ printf 'cannot run %s: it is not an executable file\n' "$1" >&2; exit 127; }
"$@" </dev/null >/dev/null 2>&1 &
