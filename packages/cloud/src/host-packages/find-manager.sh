# Finds the package manager. install-script.ts appends a line for each package.
# shellcheck disable=SC2034 # Those lines use the variables.

has() { command -v "$1" >/dev/null 2>&1; }
manager= required= optional=
if has apt-get; then manager=apt; elif has dnf; then manager=dnf; fi
pick() { if [ "$manager" = dnf ]; then echo "$2"; else echo "$1"; fi; }
