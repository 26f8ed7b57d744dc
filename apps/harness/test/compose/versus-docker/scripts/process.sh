# A container's environment, identity, limits and standard files.
printf 'FROM_FILE=file\nQUOTED="a b"\nOVERRIDDEN=file\n' >app.env
echo INTERPOLATED=dotenv >.env
cat >compose.yaml <<'EOF'
services:
  plain:
    image: &image localhost/base
    env_file: app.env
    environment: [OVERRIDDEN=service, EMPTY=, PASSED, UNSET, "VALUE=${INTERPOLATED} $$HOME %h"]
  tuned:
    image: *image
    user: app
    group_add: ["77", wheel]
    hostname: box
    working_dir: /new/place
    init: true
    read_only: true
    tmpfs: [/scratch, /seeded, "/sized:size=1m,mode=700,uid=1000,exec"]
    shm_size: 8m
    ulimits: { nofile: { soft: 500, hard: 600 }, nproc: 900 }
    sysctls: { net.core.somaxconn: 777 }
    oom_score_adj: 300
    cap_drop: [ALL]
    security_opt: [no-new-privileges]
  terminal:
    image: *image
    user: "4242"
    command: sh
    tty: true
    stdin_open: true
    stop_signal: SIGKILL
  direct:
    image: *image
    command: sleep 1000
    stop_signal: SIGKILL
EOF
PASSED=shell docker compose up -d

docker compose exec -T plain sh <<'EOF'
see 'variables' 'tr "\0" "\n" </proc/1/environ | grep -v ^HOSTNAME= | sort'
see 'variables of exec' 'env | grep -v ^HOSTNAME= | sort'
see 'host name is consistent' 'test $HOSTNAME = $(hostname) -a $HOSTNAME = $(cat /etc/hostname)'
see 'host name' 'hostname | sed -E "s/^[0-9a-f]{12}$/ID/"'
see 'root' 'id; pwd; umask'
see 'capabilities' 'grep ^CapEff /proc/1/status'
see 'confinement' 'grep -E "^(NoNewPrivs|Seccomp):" /proc/1/status'
see 'root directory' 'stat -c "%a %u:%g" /; ls /'
see '/.dockerenv' 'test -e /.dockerenv'
see 'devices' 'ls /dev'
see 'device modes' 'cd /dev; stat -Lc "%n %a %t:%T" null zero full random urandom tty ptmx'
see 'shared memory' 'stat -c %a /dev/shm; df -k /dev/shm | awk "NR == 2 { print \$2 }"'
see 'files in /etc' 'cd /etc; stat -c "%n %a %u:%g" hosts hostname resolv.conf; echo >>hosts'
see '/etc/mtab' 'readlink /etc/mtab'
see 'kernel settings are read-only' 'echo 1 >/proc/sys/net/ipv4/ip_forward || mkdir /sys/a'
see 'chown and chmod' 'cd /tmp; touch f; chown 70000:1000680000 f; chmod 6755 f; stat -c "%a %u:%g" f'
see 'su' 'su app -c id'
see 'chroot' 'chroot / true'
see 'mkfifo' 'mkfifo /tmp/fifo'
see 'mknod' 'mknod /tmp/null c 1 3'
see 'mount' 'mount -t tmpfs tmpfs /tmp'
see 'renaming a directory of the image' 'mv /seeded /moved && stat -c "%a %u:%g" /moved'
see 'the main output can be opened' 'echo line >/proc/1/fd/1'
EOF

docker compose exec -T tuned sh <<'EOF'
see 'user' 'id -u; id -g; id -G | tr " " "\n" | sort -n; echo $HOME'
see 'given host name' 'hostname; echo $HOSTNAME'
see 'working directory' 'pwd; stat -c "%a %u:%g" . ..'
see 'init is the parent' 'ps -o ppid,args | awk "/bin.idle/ && !/awk/ { print \$1 }"'
see 'read-only root' 'touch /tmp/f'
see 'tmpfs' 'stat -c "%n %a %u:%g" /scratch /sized; df -k /sized | awk "NR == 2 { print \$2 }"'
see 'tmpfs over a directory' 'stat -c "%a %u:%g" /seeded; ls /seeded'
see 'executing from a tmpfs' 'cp /bin/busybox /scratch/true && /scratch/true'
see 'executing from a tmpfs with exec' 'echo "#!/bin/sh" >/sized/f; chmod +x /sized/f; /sized/f'
see 'shm_size' 'df -k /dev/shm | awk "NR == 2 { print \$2 }"'
see 'ulimits' 'ulimit -Sn; ulimit -Hn; ulimit -u'
see 'sysctls' 'cat /proc/sys/net/core/somaxconn'
see 'oom_score_adj' 'cat /proc/1/oom_score_adj'
see 'dropped privileges' 'grep -E "^(Cap(Eff|Bnd)|NoNewPrivs):" /proc/self/status'
EOF

docker compose exec -T terminal sh <<'EOF'
see 'user without an account' 'id; echo $HOME'
see 'terminal' 'readlink /proc/1/fd/0; readlink /proc/1/fd/2; tr "\0" "\n" </proc/1/environ | grep ^TERM='
EOF

docker compose exec -T direct sh <<'EOF'
see 'process 1' 'tr "\0" " " </proc/1/cmdline; cut -d" " -f5-7,19 /proc/1/stat'
see 'signal masks' 'grep -E "^Sig(Blk|Ign)" /proc/1/status'
see 'open files' 'for fd in /proc/1/fd/*; do readlink $fd | cut -d: -f1; done'
EOF
