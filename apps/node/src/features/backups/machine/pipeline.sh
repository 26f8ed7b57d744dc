# Runs the pipeline in `$0` with pipefail, which older versions of dash lack.

for shell in /bin/sh bash; do
  if $shell -o pipefail -c : 2>/dev/null; then exec $shell -o pipefail -ec "$0"; fi
done
echo "no shell of the image can detect a failure in a pipeline; install bash, or remove the |" >&2
exit 1
