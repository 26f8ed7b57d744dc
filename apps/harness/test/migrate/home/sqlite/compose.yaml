services:
  web:
    build: .
    restart: always
    volumes: [data:/data]
    networks: [default, proxy]
    labels:
      traefik.enable: "true"
      traefik.http.routers.sqlite.rule: Host(`sqlite.test`)
      traefik.http.services.sqlite.loadbalancer.server.port: "80"

networks:
  proxy: { external: true }

volumes:
  data:
