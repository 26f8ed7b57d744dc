# Stops the machine's service, and starts it again if the rest of the script fails.
# shellcheck disable=SC2154 # steps.ts sets $data.

unit=flotillad-$(head -c 8 "$data/machine-id").service
[ -e "/etc/systemd/system/$unit" ] || unit=flotillad.service
if [ -e "/etc/systemd/system/$unit" ]; then
  trap '[ $? = 0 ] || systemctl start "$unit"' EXIT
  systemctl stop "$unit"
fi
