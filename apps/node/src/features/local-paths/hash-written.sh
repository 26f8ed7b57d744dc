# Prints the SHA-256 of up to $1 files that a container has written to the upload in the directory $0.
# `version` is written after the upload is unpacked: see UPLOAD_SCRIPTS.

cd "$0" && [ -s version ] || exit 0

# Files may vanish meanwhile.
find content -type f -cnewer version -print0 | head -zn "$1" | xargs -0r sha256sum -z -- || :
