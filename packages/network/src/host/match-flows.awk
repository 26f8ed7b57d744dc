# Prints each of the `--orig-src ADDRESS` and `--reply-src ADDRESS` in `wanted` that some flow matches.
# flows.ts puts this text in single quotes, so it must contain none.

BEGIN { n = split(wanted, list, ","); while (n > 0) open[list[n--]] = 1 }
{ side = "--orig-src "
  for (i = 3; i <= NF; i++) if ($i ~ /^src=/) {
    key = side substr($i, 5); side = "--reply-src "
    if (key in open) { print key; delete open[key] }
} }
