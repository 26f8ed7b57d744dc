# Installs the archive on standard input in /usr/local.
# shellcheck disable=SC2154 # steps.ts sets $release and $release_note.

mkdir -p /usr/local/bin /usr/local/lib
rm -rf /usr/local/lib/.flotilla-upload.*
stage=$(mktemp -d /usr/local/lib/.flotilla-upload.XXXXXX)
trap 'rm -rf "$stage"' EXIT
cd "$stage" || exit
tar --no-same-owner --strip-components=1 -xzf -
if ! sh bin/flotillad --version >/dev/null; then
  echo "hint: the archive must include a Node for this CPU, which needs glibc, libstdc++ and libatomic" >&2
  exit 1
fi
echo "$release" >"lib/flotilla/$release_note"
rm -rf /usr/local/lib/flotilla
mv lib/flotilla /usr/local/lib/flotilla
for name in flotilla flotillad; do install -m 755 bin/$name /usr/local/bin/.$name.new; done
sync -f /usr/local/lib /usr/local/bin
for name in flotilla flotillad; do mv /usr/local/bin/.$name.new /usr/local/bin/$name; done
