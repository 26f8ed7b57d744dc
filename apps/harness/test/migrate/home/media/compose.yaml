services:
  web:
    image: localhost:5000/notes:latest
    command: serve media
    restart: always
    volumes: [library:/data]
    networks: [default, proxy]
    labels:
      traefik.enable: "true"
      traefik.http.routers.media.rule: Host(`media.test`)
      traefik.http.services.media.loadbalancer.server.port: "80"

networks:
  proxy: { external: true }

volumes:
  library: { external: true }
