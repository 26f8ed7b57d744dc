FROM scratch
COPY programs /
ENTRYPOINT ["/usr/bin/traefik"]
