# The files of bind mounts, volumes, secrets and configs, with their attributes.
fill() {
  mkdir -p "$1"/{empty,.git} && cd "$1"
  echo one >app.conf; echo two >private.conf; echo three >'a b.conf'; echo four >.git/HEAD
  printf '#!/bin/sh\necho executed' >run.sh
  ln app.conf hard.conf; ln -s app.conf link.conf; ln -s /absent dangling.conf
  chown -hR 1000:50 .; chown 70000:0 private.conf
  chmod 600 private.conf; chmod 4750 run.sh; chmod 1777 empty; chmod 2750 .
  touch -hd '2020-02-03 04:05:06 UTC' ./* .
  cd "$OLDPWD"
}
fill data; fill conf
mkfifo data/fifo
mkdir -p data/media config static empty
chown 1000:1000 empty; chmod 700 empty
echo ini >config/app.ini; chown -R 1000:1000 config
echo style >static/style.css
echo site >site.conf; echo settings >settings.json; echo state >state.db; echo hunter2 >password
chown 1000:50 site.conf settings.json state.db password; chmod 640 site.conf settings.json state.db password
cat >Dockerfile <<'EOF'
FROM localhost/base
VOLUME /home/app
EOF
cat >compose.yaml <<'EOF'
services:
  app:
    build: .
    environment: [VERSION]
    volumes:
      - ./data:/data
      - ./conf:/conf:ro
      - ./config:/app/config
      - ./static:/static
      - ./empty:/empty
      - ./missing:/missing
      - ./later:/later:ro
      - ./site.conf:/etc/site.conf:ro
      - ./settings.json:/app/settings.json
      - ./state.db:/state.db
      - ${PWD}-host:/host
      - named:/seeded
      - /anonymous
    secrets: [password, { source: token, target: api-token }]
    configs: [{ source: inline, target: /etc/inline, uid: "1000", gid: "50", mode: 0440 }]
  other:
    image: localhost/base
    volumes:
      - ./data/media:/media
      - ./static:/static
      - ${PWD}-host:/host:ro
      - named:/named:ro
      - { type: volume, source: uncopied, target: /seeded, volume: { nocopy: true } }
    depends_on: [app]
volumes: { named: {}, uncopied: {} }
secrets:
  password: { file: ./password }
  token: { environment: TOKEN }
configs:
  inline: { content: inline }
EOF
export TOKEN=token VERSION=1
docker compose up -d

docker compose exec -T app sh <<'EOF'
for tree in data conf; do
  cd /$tree
  see "$tree: names" 'ls -A | grep -v ^.git'
  see "$tree: .git" 'cat .git/HEAD'
  see "$tree: modes" 'stat -c "%n %a" . app.conf private.conf run.sh empty'
  see "$tree: owners" 'stat -c "%n %u:%g" . app.conf private.conf link.conf'
  see "$tree: times" 'stat -c "%n %Y" app.conf link.conf empty'
  see "$tree: links" 'stat -c %h app.conf; readlink link.conf; readlink dangling.conf'
  see "$tree: content" 'cat link.conf private.conf *b.conf; ./run.sh'
done
cd /
see 'named pipe' 'stat -c %F /data/fifo'
see 'read-only directory' 'touch /conf/new'
see 'read-only file' 'stat -c "%a %u:%g" /etc/site.conf; echo >>/etc/site.conf'
see 'writable file' 'stat -c "%a %u:%g" /app/settings.json; su app -c "echo written >>/app/settings.json"'
see 'database file' 'stat -c "%a %u:%g" /state.db; su app -c "echo written >>/state.db"'
see 'writable configuration' 'stat -c "%a %u:%g" /app/config; su app -c "echo written >/app/config/new"'
see 'empty directory' 'stat -c "%a %u:%g" /empty; su app -c "echo written >/empty/new"'
see 'missing directories' 'stat -c "%a %u:%g" /missing /later /host /anonymous'
see 'parents of mount points' 'stat -c "%a %u:%g" /app /run/secrets'
see 'volume filled from the image' 'cd /seeded; stat -c "%n %F %a %u:%g" . *; stat -c %Y file'
see 'hard link in a filled volume' 'stat -c %h /seeded/file'
see 'VOLUME of the image' 'stat -c "%a %u:%g" /home/app; grep -c " /home/app " /proc/mounts'
see 'secret from a file' 'cat /run/secrets/password; echo >>/run/secrets/password'
see 'attributes of a secret from a file' 'stat -c "%a %u:%g" /run/secrets/password'
see 'secret from a variable' 'stat -c "%a %u:%g" /run/secrets/api-token; cat /run/secrets/api-token'
see 'config' 'stat -c "%a %u:%g" /etc/inline; cat /etc/inline'
for place in data data/media static missing host seeded anonymous home/app tmp; do
  echo written >/$place/new
done
chown 123:456 /data/new; chmod 604 /data/new
EOF

docker compose exec -T other sh <<'EOF'
for place in media static host named; do see "another service reads /$place" "cat /$place/new"; done
see 'read-only volume' 'touch /named/other'
see 'nocopy' 'ls -A /seeded; stat -c "%a %u:%g" /seeded'
EOF

see 'local view of written data' 'stat -c "%a %u:%g" data/new; cat missing/new empty/new state.db'
see 'local view of written configuration' 'cat config/new static/new settings.json'
mkdir -p later
echo dropped | tee data/dropped conf/dropped later/dropped >/dev/null
docker compose exec -T app sh <<'EOF'
see 'file dropped into data' 'cat /data/dropped'
see 'file dropped into configuration' 'cat /conf/dropped'
EOF

kept() {
  docker compose exec -T -e "WHEN=$1" app sh <<'EOF'
see "$WHEN: bind mounts" 'cat /data/new /data/media/new /missing/new /empty/new /host/new /state.db'
see "$WHEN: writable configuration" 'cat /app/config/new /static/new /app/settings.json'
see "$WHEN: new configuration" 'cat /conf/dropped /later/dropped'
see "$WHEN: named volume" 'cat /seeded/new'
see "$WHEN: anonymous volumes" 'cat /anonymous/new /home/app/new'
see "$WHEN: root file system" 'cat /tmp/new'
EOF
}
VERSION=2
docker compose up -d
kept 'after an update'
docker compose down
docker compose up -d
kept 'after down'
docker compose down -v
docker compose up -d
kept 'after down -v'
