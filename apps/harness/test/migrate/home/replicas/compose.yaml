services:
  web:
    image: localhost:5000/notes:latest
    command: sh -c 'exec serve $$(hostname)'
    restart: always
    deploy: { replicas: 2 }
    volumes: [data:/data]
    networks: [default, proxy]
    labels:
      traefik.enable: "true"
      traefik.http.routers.replicas.rule: Host(`replicas.test`)
      traefik.http.services.replicas.loadbalancer.server.port: "80"

networks:
  proxy: { external: true }

volumes:
  data:
