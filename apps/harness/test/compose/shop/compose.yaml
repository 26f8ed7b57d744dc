services:
  web:
    build:
      context: web
      args:
        VERSION: ${VERSION:-1}
    secrets: [db-password]
    healthcheck:
      test: wget -qO- http://127.0.0.1:8080/health
    depends_on:
      db: { condition: service_healthy }
      redis: { condition: service_healthy }
      migrate: { condition: service_completed_successfully }
    deploy:
      replicas: 3
      update_config: { monitor: 1s }
    x-flotilla:
      ingress: shop.example.com 8080

  migrate:
    image: localhost/postgres
    entrypoint: [sh, -ec]
    command:
      - psql -h db -U postgres -v ON_ERROR_STOP=1 -v "password=$$(cat /run/secrets/db-password)" -f /migrations/1.sql
    volumes: ["./migrations:/migrations:ro"]
    secrets: [db-password]
    depends_on:
      db: { condition: service_healthy }

  db:
    image: localhost/postgres
    command: postgres -c listen_addresses=* -c hba_file=/etc/pg_hba.conf
    restart: always
    volumes:
      - data:/var/lib/postgresql/data
      - ./pg_hba.conf:/etc/pg_hba.conf
    healthcheck:
      test: pg_isready -h 127.0.0.1 -U postgres
      start_period: 1m
      start_interval: 250ms
    x-flotilla: { machine: n1 }

  redis:
    image: localhost/redis
    command: redis-server --protected-mode no
    restart: always
    healthcheck:
      test: redis-cli ping
    x-flotilla: { machine: n2 }

volumes:
  data:

secrets:
  db-password:
    environment: DB_PASSWORD
