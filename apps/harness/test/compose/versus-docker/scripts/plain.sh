# Docker's plain verbs, on the containers of a Compose project and on those of `docker run`.
cat >compose.yaml <<'EOF2'
services:
  # Not db: Docker takes that for the start of a container's ID.
  sql:
    image: localhost/base
    container_name: plain_database
    command: sh -c 'echo out; echo err >&2; echo last; echo db >/tmp/index.html; httpd -h /tmp; exec idle'
    environment: { A: service }
    labels: { tier: back }
    healthcheck: { test: [CMD, get, localhost], interval: 1s }
    volumes: [data:/data]
  web: { image: localhost/base, scale: 2, depends_on: [sql] }
  once: { image: localhost/base, command: sh -c 'sleep 1; exit 3', profiles: [once] }
volumes: { data: {} }
EOF2
own='-f label=com.docker.compose.project=plain'
docker compose up -d --wait

see 'ps' "docker ps $own --format '{{.Names}} {{.Image}} {{.State}} {{.Label \"tier\"}}' | sort"
see 'heading of ps' "docker ps -f name=absent | tr -s ' '"
see 'ps as a table' "docker ps -f name=^/plain_database\$ --format 'table {{.Names}}\t{{.State}}\t{{.Command}}'"
see 'ps by health' "docker ps $own -f health=healthy --format {{.Names}}"
see 'ps by volume' 'docker ps -f volume=plain_data --format {{.Names}}'
see 'ps with an unknown filter' 'docker ps -f colour=red'
see 'ps with an unknown field' 'docker ps --format {{.Colour}}'
see 'ps with an unknown option' 'docker ps --colour'
see 'length of IDs' 'docker ps -qf name=plain_database | wc -c; docker compose ps -q sql | wc -c'
see 'compose ps has the same IDs' 'docker ps -q --no-trunc | grep -c $(docker compose ps -q sql)'
see 'compose ps has the same names' 'docker compose ps | cut -d" " -f1 | sort; docker compose ps --format {{.Name}} sql'

printf '# comment\nB=two words\n' >variables
head -c 100000 /dev/urandom >random
see 'exec by name' "docker exec -e C=c --env-file variables -u app -w /tmp plain_database sh -c 'echo \$A \$B \$C; id -u; pwd; exit 42'"
see 'exec by replica' 'docker exec plain-web-2 get plain_database'
see 'exec by ID' 'docker container exec $(docker ps -qf name=plain_database) get localhost'
see 'exec passes options on' 'docker exec plain_database echo -v --version --help'
see 'exec reads input only with -i' 'docker exec plain_database cat <random | wc -c; docker exec -i plain_database cat <random | cmp - random'
see 'exec -t' 'docker exec -t plain_database echo line | od -An -c'
see 'exec -it without a terminal' 'docker exec -it plain_database true'
see 'exec -d' "docker exec -d plain_database sh -c 'sleep 1; touch /tmp/later'; docker exec plain_database eventually ls /tmp/later"
see 'exec of a missing program' 'docker exec plain_database absent >said 2>&1; echo $?; grep -c absent said'
see 'exec by service' 'docker exec sql true'
see 'logs' 'docker logs plain_database 2>errors; cat errors'
see 'logs --tail' 'docker logs --tail 0 plain_database; docker logs -n 2 plain_database 2>&1 | wc -l'
see 'cp' 'docker cp random plain_database:/data/ && docker cp plain_database:/data/random back && cmp random back'

inspect() { see "inspect $1" "docker inspect -f '$1' plain_database"; }
inspect '{{.Name}} {{.State.Status}} {{.State.Running}} {{.State.Health.Status}} {{.State.ExitCode}} {{.RestartCount}}'
inspect '{{.Config.Image}} {{index .Config.Labels "com.docker.compose.service"}} [{{index .Config.Labels "absent"}}]'
inspect '{{range .Mounts}}{{if eq .Destination "/data"}}{{.Type}} {{.Name}} {{.RW}}{{end}}{{end}}'
inspect '{{range $name, $_ := .NetworkSettings.Networks}}{{println $name}}{{end}}'
inspect '{{- json .State.Health.Status | printf "%s!" -}} {{ len .Mounts }}'
inspect '{{.State.Colour}}'
see 'inspect gives an address' "docker exec plain-web-1 get \$(docker inspect -f '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}' plain_database)"
see 'inspect gives variables' "docker inspect -f '{{range .Config.Env}}{{println .}}{{end}}' plain_database | grep -e ^A= -e ^FROM_IMAGE= | sort"
see 'inspect without a health check' "docker inspect -f '{{if .State.Health}}checked{{else}}unchecked{{end}}' plain-web-1"
see 'inspect gives the image' '[ $(docker inspect -f {{.Image}} plain-web-1) = $(docker image inspect -f {{.Id}} localhost/base) ]'
see 'inspect prints JSON' 'docker inspect plain-web-1 | grep -e "^\[" -e "\"Running\""'
see 'inspect of a missing object' 'docker inspect absent'
see 'stats' "docker stats --no-stream --format '{{.Name}} {{.CPUPerc}} {{.MemUsage}}' plain_database | sed 's/[0-9.]\+/N/g; s/[KMG]iB/B/g'"

state='docker inspect -f "{{.State.Status}} {{.State.ExitCode}}"'
docker exec plain-web-1 touch /kept
see 'stop' "docker stop plain-web-1 absent; echo \$?; $state plain-web-1 plain-web-2"
see 'ps lists stopped containers only with -a' "docker ps -qf name=plain-web-1; docker ps -a $own -f status=exited --format {{.Names}}"
see 'exec in a stopped container' 'docker exec plain-web-1 true'
see 'start' 'docker start plain-web-1 plain-web-2; docker exec plain-web-1 ls /kept'
see 'restart' 'docker restart -t 5 plain_database; docker logs plain_database 2>/dev/null | grep -c out'
see 'rm of a running container' 'docker rm plain-web-2'
see 'rm -f' "docker rm -f plain-web-2 absent; docker ps -a $own --format {{.Names}} | sort"
docker compose up -d once || true
see 'a container that has exited' "docker logs -f plain-once-1; eventually sh -c 'docker ps -af name=plain-once -f exited=3 | grep Exited'; $state plain-once-1"
see 'stop and rm of all' "docker stop \$(docker ps -q $own) | wc -l; docker rm \$(docker ps -aq $own) | wc -l; docker compose ps -aq"
see 'up after rm' 'docker compose up -d --wait sql >&2; docker exec plain_database ls /data'

see 'run' "docker run --rm -e A='\$a %b' --env-file variables -u app -w /tmp -h own --entrypoint sh localhost/base -c 'echo \"\$A\" \$B; id -u; pwd; hostname; exit 42'"
see 'run -i' 'docker run --rm -i localhost/base cat <random | cmp - random'
see 'run on a network' 'docker run --rm --network $(docker network ls -qf name=^plain_default$) localhost/base get sql'
see 'run on a missing network' 'docker run --rm --network plain_absent localhost/base true'
see 'run of a missing program' 'docker run --rm localhost/base absent'
see 'run of a missing image' 'docker run --rm --pull never localhost/plain-absent'
see 'run with an unknown option' 'docker run --colour localhost/base'
see 'run without --rm' "docker run --name plain_done localhost/base sh -c 'echo kept >/file; exit 5'; $state plain_done; docker cp plain_done:/file - | tar -xO; docker rm plain_done"
side="docker run -d --name plain_side --network plain_default --restart unless-stopped -m 64m -l role=side \
  --health-cmd 'get localhost' --health-interval 1s localhost/base sh -c 'echo side | tee /tmp/index.html; httpd -h /tmp; exec idle'"
see 'run -d' "$side | wc -c; eventually sh -c 'docker ps -f label=role=side | grep -F \"(healthy)\"'; docker exec plain_database sh -c 'eventually get plain_side; get plain_side'"
see 'run -d with a name in use' "$side"
see 'a container of run keeps its files' 'docker exec plain_side touch /kept; docker restart plain_side; docker exec plain_side ls /kept'
see 'a new one of that name does not' "docker rm -f plain_side; $side >&2; docker exec plain_side eventually get localhost; docker logs plain_side; docker exec plain_side ls /kept"
docker rm -f plain_side
see 'run -d --rm' 'docker run -d --rm --name plain_brief localhost/base >&2; docker stop plain_brief; eventually sh -c "! docker inspect plain_brief"'
see 'create' 'id=$(docker create localhost/base); docker inspect -f {{.State.Status}} $id; docker cp $id:/seeded/file - | tar -xO; docker rm $id | wc -c'

printf 'FROM localhost/base\nARG WORD\nLABEL word=$WORD\n' >Dockerfile
see 'build' 'docker build -q --build-arg WORD=built -t localhost/plain-image . | cut -c1-7'
see 'tag' "docker tag localhost/plain-image localhost/plain-image:2; docker images --format {{.Repository}}:{{.Tag}} 'localhost/plain-*' | sort"
see 'image inspect' "docker image inspect -f '{{.Config.Labels.word}} {{.Os}}' localhost/plain-image:2"
see 'run by image ID' 'docker run --rm $(docker images -q localhost/plain-image:2) echo ran'
see 'rmi' 'docker rmi localhost/plain-image:2; docker images -q localhost/plain-image:2; docker rmi localhost/plain-image:2'
printf 'services: { built: { build: . } }\n' >built.yaml
docker compose down
docker compose -f built.yaml create
see 'compose down --rmi' 'docker images | grep -c plain-built; docker compose -f built.yaml down --rmi local >&2; docker images | grep -c plain-built'
see 'versions' "docker -v | cut -c1-17; docker version -f {{.Server.Version}} | cut -d. -f1; docker compose version --short | cut -d. -f1
  docker compose version | cut -c1-22; docker compose >/dev/null; docker info -f {{.OSType}}"
