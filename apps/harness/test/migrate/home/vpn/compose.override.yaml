services:
  vpn:
    networks: [default, proxy]
    labels:
      traefik.enable: "true"
      traefik.http.routers.vpn.rule: Host(`vpn.test`)
      traefik.http.services.vpn.loadbalancer.server.port: "80"

  downloader:
    command: busybox httpd -f -h /www
    volumes: [./rows:/www/cgi-bin/rows:ro]

networks:
  proxy: { external: true }
