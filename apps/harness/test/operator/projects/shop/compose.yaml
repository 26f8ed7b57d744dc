name: shop
x-writer: &writer
  image: localhost/writer
  stop_signal: SIGKILL
  restart: always
  deploy: { update_config: { monitor: 2s } }
services:
  plain:
    <<: *writer
    command: writer shop-plain ${VERSION:-0}
    environment: { SPARSE: /data/a/sparse }
    volumes: [db_data:/data/a]
  snap:
    <<: *writer
    command: writer shop-snap ${VERSION:-0}
    volumes: [snap:/data/a]
  pair:
    <<: *writer
    command: writer shop-pair ${VERSION:-0}
    volumes: [left:/data/a, right:/data/b]
  pinned:
    <<: *writer
    command: writer shop-pinned ${VERSION:-0}
    volumes: [./data:/data/a]
  archive:
    <<: *writer
    profiles: [archive]
    command: writer shop-archive ${VERSION:-0}
    volumes: [archive:/data/a]
volumes:
  db_data:
  snap: { x-flotilla: { snapshots: true } }
  left: { x-flotilla: { standby: true } }
  right: { x-flotilla: { standby: true } }
  archive:
x-flotilla:
  binds: { ./data: pin }
