set -e
# site.example answers with the client's address and the query. Only this name server knows it.
ip address replace 198.51.100.7/32 dev lo
dnsmasq --conf-file=/dev/null --no-resolv --no-hosts --local=/example/ --host-record=site.example,198.51.100.7
mkdir -p /www/cgi-bin
printf '%s\n' '#!/bin/sh' 'printf "Content-Type: text/plain\r\n\r\n%s\n" "$REMOTE_ADDR $QUERY_STRING"' >/www/cgi-bin/echo
chmod 755 /www/cgi-bin/echo
busybox httpd -p 198.51.100.7:80 -h /www

exec openvpn --dev tun0 --ifconfig 192.168.200.1 192.168.200.2 --secret /run/secrets/key --cipher AES-256-CBC \
  --float --ping 2
