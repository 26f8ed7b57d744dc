# Defines `ask_firewalld`, which prints "> ARGUMENTS" and then the output of firewall-cmd with them.

ask_firewalld() {
  echo "> $*"
  answer=$(LC_ALL=C timeout 60 firewall-cmd "$@" </dev/null) || return
  # Block lists can have many thousands of rules or addresses, and open no port.
  case $* in
    *--get-entries*) printf '%s\n' "$answer" | sed -n 1,3000p ;;
    *) printf '%s\n' "$answer" | sed -E '/^[[:space:]]+rule .* (drop|reject)( |$)/d' ;;
  esac
}
