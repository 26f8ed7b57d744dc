# Sets $data to the value of --data-dir, if the arguments have one.
# shellcheck disable=SC2034 # The lines after these use it.

previous=
for argument; do
  [ "$previous" != --data-dir ] || data=$argument
  case $argument in --data-dir=*) data=${argument#*=} ;; esac
  previous=$argument
done
