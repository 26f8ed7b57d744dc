services:
  app:
    image: localhost:5000/java:${VERSION}
    restart: unless-stopped
    environment:
      JAVA_TOOL_OPTIONS: -XX:MaxRAMPercentage=50 -XX:+HeapDumpOnOutOfMemoryError -XX:HeapDumpPath=/dumps
    ports:
      - 8080:8080
    volumes:
      - dumps:/dumps
    deploy:
      resources:
        limits: { memory: 256M, cpus: "1" }

volumes:
  dumps:
