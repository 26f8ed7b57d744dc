name: hello

services:
  web:
    build: .
    image: localhost/hello-compose
    working_dir: /srv/web
    restart: always
    environment:
      GREETING: ${GREETING:-Hello}
    ports: ["8080-8082:8080"]
    depends_on:
      counter: { condition: service_healthy }
    deploy:
      replicas: 3

  counter:
    image: localhost/hello-compose
    working_dir: /srv/counter
    restart: always
    volumes: ["visits:/data"]

volumes:
  visits:
