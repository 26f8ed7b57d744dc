services:
  traefik:
    build: .
    restart: always
    command:
      - --providers.docker.network=proxy
      - --providers.docker.exposedbydefault=false
      - --entrypoints.web.address=:80
      - --global.checknewversion=false
      - --global.sendanonymoususage=false
    ports: ["80:80"]
    networks: [proxy]
    volumes: ["/var/run/docker.sock:/var/run/docker.sock:ro"]

networks:
  proxy: { external: true }
