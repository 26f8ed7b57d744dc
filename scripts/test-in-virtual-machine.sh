#!/bin/sh
# Runs a package's test files in the machine of in-virtual-machine.sh, after a shell command that prepares it:
#   test-in-virtual-machine.sh 'mkfs.ext4 -q /dev/vda && mount /dev/vda /mnt' test/limits.integration.test.ts
set -eu
prepare=$1
shift
# Listing the tests fills vitest's cache of transformed sources. An emulated CPU needs minutes for that.
vitest list "$@" >/dev/null
exec "$(dirname "$0")/in-virtual-machine.sh" "$prepare && vitest run $* --testTimeout=600000 --hookTimeout=600000"
