# post_start and pre_stop.
echo TOKEN=dotenv >.env
cat >compose.yaml <<'EOF'
services:
  app:
    image: &image localhost/base
    user: app
    working_dir: /home/app
    environment: [OWN=service, OVERRIDDEN=service]
    volumes: [log:/home/app]
    post_start:
      # Each command waits for a slow hook.
      - command: sleep 2
      - command: [sh, -c, 'echo "start $$(id -u) $$PWD $$OWN $$OVERRIDDEN 100%" >>log']
      - command: sh -c 'echo "second $$(id -u):$$(id -g) $$PWD $$OVERRIDDEN $$TOKEN" >>/home/app/log'
        user: root:staff
        working_dir: /tmp
        environment: [OVERRIDDEN=hook, "TOKEN=${TOKEN}"]
    pre_stop:
      - command: [sh, -c, 'echo "stop, while $$(cat /proc/1/comm) runs" >>log']
  privileged:
    image: *image
    post_start:
      - command: [sh, -c, 'grep ^CapEff /proc/self/status >/plain']
      - command: [sh, -c, 'grep ^CapEff /proc/self/status >/privileged']
        privileged: true
  failing:
    image: *image
    post_start: [{ command: "false" }, { command: touch /later }]
    profiles: [failing]
volumes:
  log:
EOF
log="docker compose exec -T app sh -c 'cat log; : >log'"
see 'up' "docker compose up -d >&2 && $log"
see 'stop and start' "docker compose stop app >&2 && docker compose start app >&2 && $log"
see 'restart' "docker compose restart app >&2 && $log"
see 'down and up' "docker compose down >&2 && docker compose up -d >&2 && $log"
see 'an unchanged up' "docker compose up -d >&2 && $log"
docker compose exec -T app sh <<'EOF'
see 'variables of a hook stay in it' 'env | grep -e ^TOKEN -e ^CREDENTIALS; grep -c credentials /proc/mounts'
EOF
docker compose exec -T privileged sh <<'EOF'
see 'capabilities of a hook' 'cat /plain'
see 'a privileged hook has CAP_SYS_ADMIN' 'echo $((0x$(cut -f2 /privileged) >> 21 & 1))'
EOF
see 'up with a hook that fails' 'docker compose up -d failing >output 2>&1'
see 'it names the hook' 'grep -Eq "hook (exited|false failed)" output'
see 'later hooks are skipped' 'docker compose exec -T failing sh -c "ls /later 2>&1"'
see 'the next up' 'docker compose up -d failing >&2'
see 'restart with a hook that fails' 'docker compose restart failing >&2'
see 'start with a hook that fails' 'docker compose stop failing >&2; docker compose start failing >&2'
docker compose rm -sf failing
