services:
  web:
    image: localhost:5000/notes:latest
    command: serve bound
    restart: unless-stopped
    volumes: [./data:/data]
    healthcheck: { test: nslookup server.home. }
    ports: ["8001:80"]
