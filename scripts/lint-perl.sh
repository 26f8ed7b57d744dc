#!/bin/sh
# Lints the Perl programs with perlcritic, by the rules in .perlcriticrc. Only CI insists on the program.
set -eu
cd "$(dirname "$0")/.."
if ! command -v perlcritic >/dev/null; then
  [ -n "${CI:-}" ] || { echo "skipped: needs perlcritic (Debian package libperl-critic-perl)"; exit 0; }
  echo "installing libperl-critic-perl"
  sh scripts/apt-install.sh libperl-critic-perl
fi
exec perlcritic --quiet packages/*/helper $(find apps/*/src packages/*/src -name '*.pl')
