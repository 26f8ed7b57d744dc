#!/bin/sh
# conda-install.sh PACKAGE VERSION PROGRAM installs a program that Debian 12 lacks from conda-forge into
# .cache/PACKAGE-VERSION, unless it is there.
set -u
cache=$(cd "$(dirname "$0")/.." && pwd)/.cache
prefix=$cache/$1-$2
[ ! -x "$prefix/bin/$3" ] || exit 0
echo "installing $1 from conda-forge"
# micromamba keeps its downloads and a list of environments in the home directory. The user's settings still apply.
[ ! -f ~/.condarc ] || export CONDARC="${CONDARC:-$HOME/.condarc}"
export HOME="$cache/conda"
mkdir -p "$HOME"
exec timeout 180 micromamba create --yes --quiet --prefix "$prefix" --override-channels --channel conda-forge \
  "$1=$2" >/dev/null
