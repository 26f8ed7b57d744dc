services:
  db:
    healthcheck:
      test: pg_isready -U shop -h 127.0.0.1
      start_period: 5m

  app:
    command: /busybox httpd -f -h /www
    volumes: [../image/busybox:/busybox:ro, ./rows:/www/cgi-bin/rows:ro]
    networks: [default, proxy]
    labels:
      traefik.enable: "true"
      traefik.http.routers.postgres.rule: Host(`postgres.test`)
      traefik.http.services.postgres.loadbalancer.server.port: "80"

networks:
  proxy: { external: true }
