x-redis: &redis
  image: localhost:5000/redis:${VERSION}
  restart: always

services:
  master:
    <<: *redis
    command: redis-server --protected-mode no --appendonly yes --repl-diskless-sync-delay 0
    volumes: [master:/data]

  replica:
    <<: *redis
    command: redis-server --protected-mode no --appendonly yes --repl-diskless-sync-delay 0 --replicaof master 6379
    volumes: [replica:/data]
    depends_on: [master]

  sentinel:
    <<: *redis
    # Sentinel rewrites its configuration, so it gets a copy.
    command: sh -c 'cat /sentinel.conf >sentinel.conf && exec redis-server sentinel.conf --sentinel'
    volumes: [./sentinel.conf:/sentinel.conf:ro]
    depends_on: [master, replica]

volumes:
  master:
  replica:
