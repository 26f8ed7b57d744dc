# Installs the packages in $required and $optional.
# shellcheck disable=SC2154 # install-script.ts puts the search for missing packages before this text.

# The output is captured, so that a lost connection cannot interrupt the package manager.
# A new server's own updates hold apt's locks for minutes, and apt can wait for only one of them.
apt_get() {
  tries=0
  until output=$(LC_ALL=C DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1 apt-get "$@" 2>&1 </dev/null); do
    case $output in *"Could not get lock"*) ;; *) return 1 ;; esac
    [ $((tries += 1)) -le 300 ] || return 1
    [ $tries != 1 ] || (echo "warning: another apt is running; waiting up to 10 minutes for it" >&2) || :
    sleep 2
  done
}
add() {
  case $manager in
    apt) apt_get install -y -q --no-install-recommends --no-remove "$@" ;;
    dnf) output=$(dnf install -y --setopt=install_weak_deps=False "$@" 2>&1 </dev/null) ;;
    *) output="this system has neither apt-get nor dnf"; false ;;
  esac
}
add_optional() { { [ "$manager $1" = "apt caddy" ] && add_caddy_backport; } || add "$1"; }

update_errors=
if [ "$manager" = apt ] && [ -n "$required$optional" ]; then
  # An unrelated source may be broken, so a failure counts only if the installation fails too.
  apt_get update -q || :
  update_errors=$(printf '%s\n' "$output" | sed -n 's/^[EW]: /apt-get update: &/p' | tail -n 6)
fi
# shellcheck disable=SC2086 # It is a list of words.
if [ -n "$required" ] && ! add $required; then
  printf '%s\n' "$output" | tail -n 10 >&2
  echo "cannot install$required" >&2
  [ -z "$update_errors" ] ||
    printf '%s\n' "$update_errors" "hint: make apt-get update work there, then repeat the command" >&2
  exit 1
fi
for package in $optional; do
  if ! add_optional "$package"; then
    echo "warning: cannot install $package: $(printf '%s\n' "$output" | tail -n 1)$(download "$package")" >&2
    [ -z "$update_errors" ] || printf '%s\n' "$update_errors" | sed 's/^/warning: /' >&2
    update_errors=
  elif [ "$package" = caddy ]; then
    # Debian starts a Caddy of its own, which would take port 80 from Flotilla's.
    systemctl disable --now caddy.service >/dev/null 2>&1 || :
  fi
done
