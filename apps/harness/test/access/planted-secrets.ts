// A Compose project and a folder with a marker in each place that can hold a secret.

export const MARKER = "m4rker";

const PLACES = `command entrypoint health label label_list annotation hook hook_variable pre_stop
  variable site machine_name host directory account logging build_argument build_label one_word
  broken_check broken_hook pod scheduled dump secret config extension`.split(/\s+/);

export const PROJECT = {
  ".env": PLACES.map(
    (place) => `${place.toUpperCase()}=${MARKER}-${place.replaceAll("_", "-")}\n`,
  ).join(""),
  "db.env": `FROM_FILE=${MARKER}-env-file\n`,
  "key.txt": `${MARKER}-secret-file`,
  "settings.conf": `${MARKER}-upload`,
  ".dockerignore": "*\n",
  Dockerfile: `FROM localhost/base
ARG TOKEN
ENV BAKED=$TOKEN
LABEL baked=$TOKEN
HEALTHCHECK CMD true ${MARKER}-image-check
CMD ["sleep", "9999", "${MARKER}-image-command"]
`,
  "compose.yaml": `name: blog
x-base: &base
  image: localhost/base
  network_mode: none
  command: sleep 9999
  stop_signal: SIGKILL
x-note: \${EXTENSION}
services:
  db:
    <<: *base
    entrypoint: [env, "ENTRY=\${ENTRYPOINT}"]
    command: sh -c "exec sleep 9999" --requirepass \${COMMAND} # ${MARKER}-comment
    environment:
      POSTGRES_PASSWORD: ${MARKER}-written
      PLAIN: "two words ${MARKER}-quoted\\nand ${MARKER}-second-line"
      SUBSTITUTED: \${VARIABLE}
      VIRTUAL_HOST: ${MARKER}-nginx.example.com
    env_file: db.env
    healthcheck: { test: "test -n \${HEALTH}", interval: 1s }
    labels:
      homepage.widget.key: \${LABEL}
      traefik.http.routers.db.rule: Host(\`example.com\`) && PathPrefix(\`/\${SITE}\`)
    annotations: { note: "\${ANNOTATION}" }
    post_start: [{ command: "true \${HOOK}", environment: { A: "\${HOOK_VARIABLE}" } }]
    pre_stop: [{ command: "true \${PRE_STOP}", environment: { B: ${MARKER}-hook-written } }]
    working_dir: /tmp/\${DIRECTORY}
    logging: { options: { tag: "\${LOGGING}" } }
    secrets: [key, token]
    configs: [inline]
    volumes: ["data:/data", "./settings.conf:/settings.conf:ro"]
  built:
    <<: *base
    image: localhost/built
    command: [sh, -c, "exec sleep 9999"]
    labels: ["listed=\${LABEL_LIST}"]
    hostname: \${MACHINE_NAME}
    extra_hosts: ["\${HOST}:192.0.2.1"]
    build:
      context: .
      args: { TOKEN: "\${BUILD_ARGUMENT}" }
      labels: { made: "\${BUILD_LABEL}" }
  beside:
    <<: *base
    network_mode: service:owner
    environment: { IN_POD: ${MARKER}-pod-written }
    command: sh -c "exec sleep 9999" \${POD}
  owner: *base
  nightly:
    <<: *base
    command: true \${SCHEDULED}
    x-flotilla: { schedule: yearly }
  # Flotilla reports each of these failures, with the command's first word or the check's output.
  one-word:
    <<: *base
    profiles: [broken]
    command: ["server --password \${ONE_WORD}"]
  no-user:
    <<: *base
    profiles: [broken]
    user: \${ACCOUNT}
  unhealthy:
    <<: *base
    profiles: [broken]
    healthcheck: { test: "echo \${BROKEN_CHECK}; exit 1", interval: 1s, retries: 1 }
  bad-hook:
    <<: *base
    profiles: [broken]
    post_start: [{ command: ["notify \${BROKEN_HOOK}"] }]
volumes:
  data: { x-flotilla: { backup: { command: "echo \${DUMP}" } } }
secrets:
  key: { file: ./key.txt }
  token: { environment: SECRET }
configs:
  inline: { content: "\${CONFIG}" }
`,
};

export const SLEEP = "[Service]\nExecStart=/bin/sleep 9999\n";
export const credential = (place: string) => `SetCredential=${place}:${MARKER}-${place}\n`;

export const FOLDER = {
  "app.env": `FROM_FILE=${MARKER}-folder-env-file\n`,
  "app.service": `# ${MARKER}-unit-comment
[Unit]
Documentation=https://example.com/${MARKER}-documentation
[Service]
Environment=A=${MARKER}-environment "B=and ${MARKER}-words" ${MARKER}-stray
EnvironmentFile=./app.env
ExecStartPre=/bin/true ${MARKER}-start-pre
ExecStart=/bin/sh -c "exec sleep 9999" \\
  ${MARKER}-continued
ExecReload=/bin/true ${MARKER}-reload
ExecStop=/bin/true ${MARKER}-stop
StandardInputText=${MARKER}-input
LogExtraFields=KEY=${MARKER}-field
Misspelled=${MARKER}-unknown-key
${MARKER}==
${credential("first")}[X-Health]
Exec=/bin/true ${MARKER}-probe
[X-Own]
Token=${MARKER}-own-section
`,
  "app.service.d/10-more.conf": `[Service]\n${credential("drop-in")}`,
  "group.pod": `[Pod]\nNetwork=none\nLabel=a=${MARKER}-pod-label\n`,
  "side.container": `[Container]
Image=localhost/base
Pod=group.pod
Exec=sh -c "exec sleep 9999" ${MARKER}-exec
Environment=A=${MARKER}-container-variable
Label=a=${MARKER}-container-label
HealthCmd=true ${MARKER}-health-command
StopSignal=SIGKILL
[Service]
${credential("pod")}`,
};

/** Diagnostics quote the line without a name. Some instance names make Service= an error. */
export const TEMPLATE = `${SLEEP}${credential("template")}SetCredential=${MARKER}-nameless
SetCredentialEncrypted=sealed:${MARKER}==
[X-Flotilla]\nService=%i\nPort=80\n`;
