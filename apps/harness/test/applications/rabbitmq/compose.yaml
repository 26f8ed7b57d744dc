services:
  rabbitmq:
    image: localhost:5000/rabbitmq:${VERSION}
    restart: always
    hostname: rabbitmq
    volumes:
      - data:/var/lib/rabbitmq
    # The check runs as root. If it comes first, it creates a cookie that the server cannot read.
    healthcheck:
      test: rabbitmq-diagnostics -q ping
      interval: ${CHECK_INTERVAL}
      timeout: 2m
      retries: 5

  worker:
    image: localhost:5000/rabbitmq:${VERSION}
    restart: always
    command: sleep infinity
    init: true
    volumes:
      - ./client.py:/client.py:ro
    depends_on:
      rabbitmq: { condition: service_healthy }

volumes:
  data:
