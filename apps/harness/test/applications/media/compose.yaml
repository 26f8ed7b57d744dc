services:
  library:
    image: localhost:5000/nginx:${VERSION}
    restart: unless-stopped
    user: 1000:1000
    ports:
      - 8080:8080
    volumes:
      - /srv/pool/media:/media
      - ./nginx.conf:/etc/nginx/nginx.conf:ro
    tmpfs:
      - /var/lib/nginx:uid=1000,gid=1000
