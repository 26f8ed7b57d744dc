# Release 0a7e35ad deploys this project. The comments say what it made of each mount.
name: legacy
services:
  web:
    image: localhost/legacy-web:1
    build: ./web
    restart: always
    command: httpd -f -p 8080 -h /www
    init: true
    labels: { tier: front }
    environment: { MODE: production }
    secrets: [password]
    configs: [motd]
    healthcheck: { test: "wget -qO- http://127.0.0.1:8080/", interval: 2s, retries: 45 }
    depends_on:
      migrate: { condition: service_completed_successfully }
    volumes:
      - ./site.conf:/etc/site.conf:ro # uploaded file
      - ./templates:/templates:ro # uploaded directory
      - ./static:/static # uploaded directory, writable
    deploy: { replicas: 2, update_config: { monitor: 0s } }
    x-flotilla: { ingress: legacy.example.com 8080 }
  migrate:
    image: localhost/busybox:1
    command: sh -c 'echo ran >>/db/migrations'
    volumes: [db:/db]
  db:
    <<: &idle
      image: localhost/busybox:1
      command: sleep 100000
      init: true
      restart: unless-stopped
      deploy: { update_config: { monitor: 0s } }
    tty: true
    stdin_open: true
    ports: ["5432:5432"]
    volumes:
      - db:/db
      - /anonymous
      - ./data:/data # volume, copied
      - ./state.db:/state.db # volume with one file
      - ./empty:/empty # volume, not copied
      - ./missing:/missing # volume
      - ~/appdata:/appdata # volume, named after the way from the project
      - ../outside:/outside # volume
      - ./config:/app/config # uploaded directory, writable
      - ./settings.json:/app/settings.json # uploaded file, which the release mounted read-only
      - ./run.sh:/app/run.sh # uploaded executable
  media:
    <<: *idle
    volumes:
      - ./data/media:/media # a volume of its own, although ./data is one
      - ./static:/static
      - ./absent:/absent:ro # volume
  exports:
    <<: *idle
    volumes:
      - ${HOST_PATH}:/exports # the machine's own path
      - /etc/passwd:/host/passwd:ro
  cache:
    <<: *idle
  sidecar:
    <<: *idle
    network_mode: service:cache
  agent:
    <<: *idle
    deploy: { mode: global, update_config: { monitor: 0s } }
volumes:
  db:
secrets:
  password: { file: ./password.txt }
configs:
  motd: { content: welcome }
