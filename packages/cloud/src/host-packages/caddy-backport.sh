# Defines `add_caddy_backport`, which needs `add` and `apt_get` of install-packages.sh. Caddy 2.6 closes all
# WebSockets whenever a route changes. If that is the version of this Debian, the function installs the
# backport from the system's own mirror, verified by Debian's keys. Otherwise it fails, and leaves apt's
# configuration as it was.
# shellcheck disable=SC2154 # `add` sets $output.

add_caddy_backport() {
  # Its Caddy keeps WebSockets open, and installs on Debian 12 and 13.
  suite=trixie-backports
  case $(LC_ALL=C apt-cache policy caddy 2>/dev/null) in *"Candidate: 2.6."*) ;; *) return 1 ;; esac
  mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | sed -n 1p)
  [ -n "$mirror" ] || return 1
  source= pins=
  case $(apt-cache policy) in
    *"n=$suite,"*) ;;
    *)
      eval "$(apt-config shell source Dir::Etc::sourceparts/d pins Dir::Etc::preferencesparts/d)"
      source=${source}flotilla-caddy.list pins=${pins}flotilla-caddy
      printf '%s\n' "Explanation: Flotilla takes only Caddy from this suite." \
        "Package: caddy" "Pin: release n=$suite" "Pin-Priority: 100" "" \
        "Package: *" "Pin: release n=$suite" "Pin-Priority: 1" >"$pins"
      echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror $suite main" >"$source"
      apt_get update -q || :
      ;;
  esac
  add "caddy/$suite" && return
  [ -z "$source" ] || rm -f "$source" "$pins"
  echo "warning: cannot install caddy from $suite, so a change of routes will close WebSockets: $(printf '%s\n' "$output" | tail -n 1)" >&2
  return 1
}
