services:
  git:
    image: localhost:5000/git-server:${VERSION}
    restart: unless-stopped
    environment:
      PUID: 1234
      PGID: 1235
      PUBLIC_KEY: ${PUBLIC_KEY}
    ports:
      - 2222:22
    volumes:
      - ./config:/config
      - ./crontab:/crontab:ro
