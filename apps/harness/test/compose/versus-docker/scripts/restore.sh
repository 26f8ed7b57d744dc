# An application's own procedures: install it, back it up, destroy everything, and restore it.
cat >compose.yaml <<'EOF2'
services:
  db:
    image: localhost/restore-db
    container_name: restore_database
    command: redis-server --dir /data --protected-mode no
    healthcheck: { test: [CMD, redis-cli, ping], interval: 1s }
    volumes: [db:/data]
  app:
    image: localhost/base
    depends_on: { db: { condition: service_healthy } }
    volumes: [uploads:/uploads, themes:/themes, ./state:/state, /scratch]
volumes:
  db: { name: restore_db, external: true }
  uploads: { name: restore_uploads, external: true }
  themes: { name: restore_themes, external: true }
networks:
  default: { name: restore_net, external: true }
EOF2
mkdir state
docker build -t localhost/restore-db "$REDIS_CONTEXT"
volumes='restore_db restore_uploads restore_themes'
create() {
  docker network inspect restore_net >/dev/null 2>&1 || docker network create restore_net
  for volume in $volumes; do docker volume create --name "$volume"; done
}
start() {
  docker compose up -d
  eventually sh -c '[ "$(docker inspect -f {{.State.Health.Status}} restore_database)" = healthy ]'
}

create
see 'created' 'docker volume ls -qf name=^restore_; docker network ls --format {{.Name}} | grep restore_'
see 'creating again' 'docker volume create restore_db; docker network create restore_net'
start
docker exec restore_database redis-cli set order 42
docker exec restore-app-1 sh -c 'cp -a /seeded/. /uploads; echo dark >/themes/.theme; echo bound >/state/file; echo note >/scratch/file'
see 'a volume in use' 'docker volume rm -f restore_db'
see 'a network in use' 'docker network rm restore_net'

mkdir backup
docker exec restore_database sh -c 'redis-cli --rdb /data/copy.rdb >&2; cat /data/copy.rdb' >backup/dump.rdb
docker run --rm -v restore_uploads:/data:ro -v "$PWD/backup":/backup localhost/base tar -czf /backup/uploads.tgz -C /data .
elsewhere=$(mktemp -d)
docker run --rm --volumes-from restore-app-1 -v "$elsewhere":/backup localhost/base tar -cf /backup/rest.tar /themes /state /scratch
mv "$elsewhere/rest.tar" backup; rmdir "$elsewhere"
see 'the backup' 'ls backup; tar -tf backup/rest.tar | sort'

docker compose down -v
see 'removing volumes' 'docker volume rm $(docker volume ls -qf name=^restore_ -f dangling=true)'
docker network rm restore_net
see 'nothing is left' 'docker ps -aqf name=restore; docker volume ls -qf name=restore; docker network ls -qf name=restore'
see 'a missing volume' 'docker volume inspect restore_db'

create
docker run --rm -i --mount type=volume,src=restore_db,dst=/data localhost/base sh -c 'cat >/data/dump.rdb' <backup/dump.rdb
docker run --rm -v restore_uploads:/data -v "$PWD/backup":/backup:ro localhost/base tar -xzf /backup/uploads.tgz -C /data
docker run --rm -v restore_themes:/data localhost/base touch /data/stale
start
docker stop restore-app-1
docker run --rm --volumes-from restore-app-1 -v "$PWD":/backup localhost/base sh -c 'rm /themes/stale; tar -xf /backup/backup/rest.tar themes'
docker start restore-app-1
see 'the database' 'docker exec restore_database redis-cli get order'
see 'the files' "docker exec restore-app-1 sh -c 'cd /uploads; stat -c \"%n %a %u:%g %h\" *; ls -A /themes; cat /themes/.theme /state/file'"
docker compose down -v
docker volume rm $volumes
docker network rm restore_net
