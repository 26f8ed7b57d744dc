# The output and exit codes of run, exec, cp and the commands that list things.
printf 'FROM localhost/base\nARG WORD\nRUN echo $WORD >/built\n' >Dockerfile
mkdir -p tree/sub input
echo content >tree/sub/file; ln -s sub/file tree/link; echo given >input/file
chown -hR 1000:50 tree; chmod 640 tree/sub/file; touch -d '2020-02-03 04:05:06 UTC' tree/sub/file
head -c 300000 /dev/urandom >random
cat >compose.yaml <<'EOF'
services:
  app:
    build: { context: ., args: { WORD: first } }
    entrypoint: [env, WRAPPED=yes]
    command: idle
    environment: { A: service }
    labels: { tier: front }
    volumes: [data:/data]
    secrets: [token]
    ports: ["8090:80"]
    depends_on: [db]
  db:
    image: localhost/base
    command: sh -c 'echo db >/tmp/index.html; httpd -h /tmp; echo out; echo err >&2; exec idle'
volumes: { data: {} }
secrets: { token: { environment: TOKEN } }
EOF
export TOKEN=token
docker compose build

see 'run --no-deps' 'docker compose run --rm --no-deps app cat /built; docker compose ps -aq'
see 'run has the settings of its service' "docker compose run --rm app sh -c '
  echo \$A \$WRAPPED; cat /run/secrets/token; eventually get db; get db; echo ran >/data/file'"
see 'run starts dependencies only' 'docker compose ps -a --format {{.Service}}'
see 'run with options' "docker compose run --rm -e A=option -e TOKEN -u app -w /tmp -v ./input:/input:ro \
  --entrypoint sh app -c 'echo \$A \$TOKEN \$WRAPPED; id; pwd; cat /input/file; echo hidden >&2; exit 42'"
see 'run passes bytes' 'docker compose run --rm -T app cat <random | cmp - random'
see 'run with a missing program' 'docker compose run --rm --entrypoint /absent app'
docker compose up -d

see 'exec sees what run wrote' 'docker compose exec -T app cat /data/file'
see 'exec with options' "docker compose exec -T -e A=option -u app -w /tmp app sh -c '
  echo \$A \$WRAPPED \$HOME; id; pwd; echo hidden >&2; exit 42'"
see 'exec passes bytes' 'docker compose exec -T app cat <random | cmp - random'
see 'exec of a killed process' "docker compose exec -T app sh -c 'kill -9 \$\$'"
see 'exec with a missing program' 'docker compose exec -T app absent >&2'
see 'exec with a file that is no program' 'docker compose exec -T app /built >&2'
see 'exec with an unknown user' 'docker compose exec -T -u absent app true >&2'
see 'exec leaves a daemon running' \
  "docker compose exec -T app httpd -h /data; docker compose exec -T app get localhost/file"

docker compose cp tree app:/tmp/new
docker compose cp tree app:/data
docker compose cp tree/. app:/root
docker compose cp -a tree/sub/file app:/tmp/archived
docker compose exec -T app sh <<'EOF'
see 'cp into a container' 'find /tmp/new /data /root | sort'
see 'attributes after cp' 'cd /tmp/new; stat -c "%n %a %u:%g %Y" sub/file; readlink link'
see 'attributes after cp -a' 'stat -c "%a %u:%g" /tmp/archived'
EOF
see 'cp out of a container' \
  'docker compose cp app:/seeded out; cd out; stat -c "%n %F %a %u:%g" . *; stat -c "%h %Y" file'
see 'cp to standard output' 'docker compose cp app:/data/tree - | tar -t | sort'
see 'cp of a missing file' 'docker compose cp app:/absent absent'
see 'cp into a missing directory' 'docker compose cp random app:/absent/file'

see 'ps' "docker compose ps --format '{{.Name}} {{.Service}} {{.Project}} {{.State}} {{.Label \"tier\"}}'"
see 'ps --services' 'docker compose ps --services | sort'
see 'ps -q' 'docker compose ps -q | wc -l'
see 'ps --format json' "docker compose ps --format json db | grep -oE '\"(Name|Service|State|Health|ExitCode)\":[^,}]*' | sort"
see 'ls' 'docker compose ls | awk "\$1 == \"commands\" { print \$2 }"'
see 'images -q' 'docker compose images -q | wc -l'
see 'top' 'docker compose top db | grep -c "httpd -h /tmp *$"'
see 'port' 'docker compose port app 80 | sed "s/.*://"'
see 'port that is not published' 'docker compose port db 80'
see 'logs' 'docker compose logs db 2>&1 | grep -v flotilla: | sed "s/  */ /g" | sort'
see 'logs --tail' 'docker compose logs --tail 1 --no-color db 2>&1 | wc -l'
see 'config --services' 'docker compose config --services | sort'
see 'version' 'docker compose version >&2'
echo 'services: { remote: { image: "127.0.0.1:1/absent" } }' >remote.yaml
see 'pull of a missing image' 'docker compose -f remote.yaml pull >&2'
see 'pull --ignore-pull-failures' 'docker compose -f remote.yaml pull --ignore-pull-failures >&2'
for verb in up stop logs 'run --rm'; do
  see "$verb of an unknown service" "docker compose $verb absent >&2"
done

docker compose stop app
see 'cp with a stopped service' 'docker compose cp random app:/tmp/random &&
  docker compose cp app:/tmp/random back && cmp random back && docker compose cp app:/data/file file && cat file'
docker compose build --build-arg WORD=second app
docker compose up -d
see 'up after build' 'docker compose exec -T app cat /built'
