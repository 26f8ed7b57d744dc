# OpenVPN for both ends of a tunnel, with a firewall, a name server and a web server.
add openvpn iptables iproute2 dnsmasq-base busybox
