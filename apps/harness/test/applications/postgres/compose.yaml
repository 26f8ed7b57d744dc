services:
  db:
    image: localhost:5000/postgres:${VERSION}
    restart: unless-stopped
    environment:
      POSTGRES_USER: shop
      POSTGRES_PASSWORD: secret
    volumes:
      - data:/var/lib/postgresql/data
      - ./init.sql:/docker-entrypoint-initdb.d/init.sql:ro
    healthcheck:
      test: pg_isready -U shop
      interval: ${CHECK_INTERVAL}
      retries: 5

  migrate:
    image: localhost:5000/postgres:${VERSION}
    command: psql -v ON_ERROR_STOP=1 -f /migration.sql
    environment: &connection
      PGHOST: db
      PGUSER: shop
      PGPASSWORD: secret
    volumes:
      - ./migration.sql:/migration.sql:ro
    depends_on:
      db: { condition: service_healthy }

  app:
    image: localhost:5000/postgres:${VERSION}
    restart: unless-stopped
    command: sleep infinity
    init: true
    environment: *connection
    depends_on:
      migrate: { condition: service_completed_successfully }

volumes:
  data:
