# The server's /etc/resolv.conf names this container's port.
services:
  dnsmasq:
    image: localhost:5000/openvpn:${VERSION}
    container_name: dnsmasq
    restart: unless-stopped
    command: dnsmasq -k --conf-file=/dev/null --no-resolv --local=/#/ --host-record=server.home,${ADDRESS}
    ports: ["53:53/udp", "53:53/tcp"]
