services:
  web:
    image: localhost:5000/notes:latest
    command: httpd -f -p 8002 -h /www
    restart: always
    init: true
    network_mode: host
    volumes: [/var/lib/notes:/data]
