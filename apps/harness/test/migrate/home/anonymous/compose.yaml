services:
  web:
    image: localhost:5000/notes:latest
    command: serve anonymous
    restart: always
    networks: [default, proxy]
    labels:
      traefik.enable: "true"
      traefik.http.routers.anonymous.rule: Host(`anonymous.test`)
      traefik.http.services.anonymous.loadbalancer.server.port: "80"

networks:
  proxy: { external: true }
