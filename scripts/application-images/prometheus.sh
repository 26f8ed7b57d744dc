# Prometheus and node-exporter. As in their makers' images, both run as nobody.
leave_out /usr/bin/promtool
add prometheus prometheus-node-exporter
install -d -o nobody -g nogroup /prometheus
