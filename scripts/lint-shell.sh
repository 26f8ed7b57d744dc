#!/bin/sh
# Lints the shell programs among the sources with ShellCheck. Only CI insists on the program.
set -eu
cd "$(dirname "$0")/.."
if ! command -v shellcheck >/dev/null; then
  [ -n "${CI:-}" ] || { echo "skipped: needs ShellCheck (Debian package shellcheck)"; exit 0; }
  echo "installing shellcheck"
  sh scripts/apt-install.sh shellcheck
fi
# SC1007 refuses `a= b=`, which empties two variables.
shellcheck --shell=sh --severity=warning --format=gcc install.sh
for shell in sh bash; do
  find apps/cli/src apps/node/src packages/*/src -name "*.$shell" \
    -exec shellcheck --shell=$shell --severity=warning --exclude=SC1007 --format=gcc {} +
done
