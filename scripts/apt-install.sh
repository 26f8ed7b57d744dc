#!/bin/sh
# Installs Debian packages, and neither starts their services nor leaves them enabled for the next boot. Needs root.
set -u
export DEBIAN_FRONTEND=noninteractive LC_ALL=C
policy=/usr/sbin/policy-rc.d

# Prints the links by which systemd and System V init start a service.
start_links() {
  find /etc/systemd/system /etc/systemd/user /etc/rc?.d -type l ! -name 'K[0-9]*' 2>/dev/null | sort
}

disable_new_services() {
  for link in $(start_links | grep -vxF "$links_before"); do
    case $link in
      /etc/rc?.d/*) update-rc.d "${link#/etc/rc?.d/S??}" disable >/dev/null 2>&1 ;;
      *) rm -f "$link" ;;
    esac
  done
}

clean_up() {
  disable_new_services
  [ -z "$own_policy" ] || rm -f "$policy"
}

links_before=$(start_links)
own_policy=""
trap clean_up EXIT
trap 'exit 130' INT TERM
if [ ! -e "$policy" ]; then
  own_policy=yes
  printf '#!/bin/sh\nexit 101\n' >"$policy" && chmod +x "$policy"
fi
apt-get update -qq && apt-get install -y -qq --no-install-recommends "$@" >/dev/null
