# Installs Flotilla and joins a cluster. Values arrive as arguments, so none of them is read as shell syntax.

url=$1 sha256=$2 prefix=$3 token=$4
shift 4
archive=$(mktemp)
trap 'rm -f "$archive" "$token"' EXIT
curl --fail --silent --show-error --location --retry 5 --output "$archive" "$url"
echo "$sha256  $archive" | sha256sum --check --quiet
tar -xzf "$archive" -C "$prefix" --strip-components=1 --no-same-owner
"$prefix/bin/flotillad" join - "$@" <"$token"
