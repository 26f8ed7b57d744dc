#!/bin/sh
# Prints the address of the Debian mirror that this machine's apt uses.
set -eu
first() { apt-get indextargets --format '$(REPO_URI)' 'Origin: Debian' 'Label: Debian' | head -1 | grep .; }
# apt knows an origin only after it has read the mirror's index.
first || { apt-get update -qq >&2 && first; } || { echo "apt is not configured with a Debian mirror" >&2; exit 1; }
