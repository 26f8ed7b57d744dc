x-member: &member
  image: localhost:5000/mariadb:${VERSION}
  restart: always
  entrypoint: [bash, /start-member.sh]
  stop_grace_period: 2m
  environment:
    MARIADB_ROOT_PASSWORD: secret
    MARIADB_DATABASE: shop
    MARIADB_INITDB_SKIP_TZINFO: "1"
  configs:
    - { source: settings, target: /etc/mysql/conf.d/galera.cnf }
    - { source: start, target: /start-member.sh }
  healthcheck:
    test: mariadb -h 127.0.0.1 -psecret -e "SHOW STATUS LIKE 'wsrep_local_state_comment'" | grep Synced
    start_period: 5m
    interval: 10s

services:
  node1:
    <<: *member
    hostname: node1
    volumes: [node1:/var/lib/mysql]

  node2:
    <<: *member
    hostname: node2
    volumes: [node2:/var/lib/mysql]
    depends_on:
      node1: { condition: service_healthy }

  node3:
    <<: *member
    hostname: node3
    volumes: [node3:/var/lib/mysql]
    depends_on:
      node2: { condition: service_healthy }

configs:
  settings: { file: ./galera.cnf }
  start: { file: ./start-member.sh }

volumes:
  node1:
  node2:
  node3:
