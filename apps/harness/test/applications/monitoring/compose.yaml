services:
  prometheus:
    image: localhost:5000/prometheus:${VERSION}
    restart: unless-stopped
    command:
      - --config.file=/etc/prometheus/prometheus.yml
      - --storage.tsdb.path=/prometheus
    ports:
      - 9090:9090
    extra_hosts:
      - host.docker.internal:host-gateway
    volumes:
      - ./prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - data:/prometheus

  node-exporter:
    image: localhost:5000/prometheus:${VERSION}
    restart: unless-stopped
    entrypoint: prometheus-node-exporter
    command:
      - --path.rootfs=/host
      - --collector.disable-defaults
      - --collector.filesystem
      - --collector.meminfo
      - --collector.netclass
      - --collector.uname
      - --collector.textfile
      - --collector.textfile.directory=/textfiles
    network_mode: host
    pid: host
    volumes:
      - /:/host:ro,rslave
      - ./textfiles:/textfiles:ro

volumes:
  data:
