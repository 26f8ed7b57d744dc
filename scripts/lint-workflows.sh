#!/bin/sh
# Lints .github/workflows with actionlint from conda-forge. Without micromamba, it uses the one on the PATH, if any.
set -eu
cd "$(dirname "$0")/.."
version=1.7.12
if command -v micromamba >/dev/null; then sh scripts/conda-install.sh actionlint $version actionlint; fi
PATH=$PWD/.cache/actionlint-$version/bin:$PATH
command -v actionlint >/dev/null || { echo "skipped: neither micromamba nor actionlint is installed"; exit 0; }
exec actionlint .github/workflows/*.yml examples/ci/github.yml
