services:
  wordpress:
    volumes: [./rows.php:/var/www/html/rows.php:ro]
    networks: [default, proxy]
    labels:
      traefik.enable: "true"
      traefik.http.routers.wordpress.rule: Host(`wordpress.test`)
      traefik.http.services.wordpress.loadbalancer.server.port: "80"

networks:
  proxy: { external: true }
