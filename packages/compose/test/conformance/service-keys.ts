// biome-ignore-all lint/suspicious/noTemplateCurlyInString: this is Compose syntax.

/** Returns YAML flow values for each service key. `pick` and `some` draw from a seeded source. */
export function serviceKeys(
  pick: <T>(...values: T[]) => T,
  some: <T>(...values: T[]) => T[],
): Record<string, () => string> {
  const list = (...items: string[]) => `[${some(...items).join(", ")}]`;
  const map = (...entries: string[]) => `{${some(...entries).join(", ")}}`;
  const flag = () =>
    pick("true", "false", '"true"', '"${FLAG}"', '"${UNSET:-false}"', "yes", "off");
  const size = () => pick("64m", "1.5g", '"512kb"', "1GiB", '"1048576"', '"${SIZE}"', "2G");
  const time = () => pick("30s", "90s", "1m30s", "1h", "500ms", "1.5s", "0s", '"${UNSET:-5m}"');
  const text = () =>
    pick(
      ...["plain", "a b", "", "a=b", "100%", "<&>", "é☃", 'say "hi"', "two\nlines", "$$HOME", "$"],
      ...["$TAG", "${TAG}x", "${UNSET}", "${EMPTY:-d}", "${EMPTY-d}", "${UNSET-${TAG:-x}}"],
      ...["${TAG:+on}", "${EMPTY:+on}", "${EMPTY+on}", "${TAG:?no}", "${EMPTY?no}", "$${TAG}"],
      ...['${UNSET:-{"a":1}}', "${QUOTED}", "${LITERAL}", "${SHELL_ONLY}", "${LOCAL:-none}"],
      ...["${COMPOSE_PROJECT_NAME}", "0440", "no", "1_000", "2020-01-01", "null", "1e3"],
    );
  const value = () =>
    pick(
      JSON.stringify(text()),
      JSON.stringify(text()),
      pick(
        "1",
        "true",
        "no",
        "22:22",
        "0440",
        "0x1F",
        "1.50",
        "1e7",
        "1_000",
        "null",
        "2024-02-03",
      ),
    );
  const pairs = (...names: string[]) =>
    pick(
      map(...names.map((name) => `${name}: ${value()}`)),
      list(...names.map((name) => JSON.stringify(pick(name, `${name}=${text()}`, `${name}=x`)))),
    );
  const command = () =>
    pick(
      ...["[]", '""', "null", `[run, ${JSON.stringify(text())}]`, "npm run start"],
      ...[
        "sh -c 'echo $$A && b'",
        'a "b c" d\\ e',
        "a $$(b c) `d e`",
        "a && b",
        "a 2>x",
        "a\n b ''",
      ].map((line) => JSON.stringify(line)),
    );
  const update = () =>
    map("parallelism: 0", `delay: ${time()}`, "order: start-first", "max_failure_ratio: 0.3");
  return {
    annotations: () => pairs("a", "b"),
    build: () =>
      pick(
        "./app",
        '"https://example.invalid/app.git#main"',
        map(
          "context: ../app",
          "dockerfile: D.prod",
          `args: ${pairs("TAG", "UNSET", "A")}`,
          "target: prod",
          "secrets: [{source: token}]",
          `labels: ${pairs("a")}`,
          "cache_from: [a]",
          "tags: [t]",
          "additional_contexts: {lib: ./lib}",
          `no_cache: ${flag()}`,
        ),
      ),
    cap_add: () => list("NET_ADMIN", "SYS_TIME"),
    command,
    configs: () =>
      list(
        "site",
        "{source: inline, target: /etc/a, mode: 0440}",
        "{source: site, target: /b, uid: '1'}",
      ),
    cpu_shares: () => pick("512", '"73"', "0"),
    deploy: () =>
      map(
        `replicas: ${pick("0", "3", '"${COUNT}"')}`,
        `labels: ${pairs("a", "b")}`,
        `update_config: ${update()}`,
        `rollback_config: ${update()}`,
        `restart_policy: ${map("condition: any", `delay: ${time()}`, "max_attempts: 0")}`,
        `placement: ${map('constraints: ["node.role==worker"]', "preferences: [{spread: zone}]", "max_replicas_per_node: 1")}`,
        `resources: ${map(`limits: ${map(`cpus: ${pick("0.1", '"1.5"', "2")}`, `memory: ${size()}`, "pids: 9")}`, `reservations: ${map(`memory: ${size()}`, "devices: [{capabilities: [gpu]}]")}`)}`,
      ),
    devices: () => list("/dev/fuse", '"/dev/a:/dev/b"', '"/dev/c:/dev/d:r"'),
    dns: () => pick("192.0.2.1", list("192.0.2.1", "192.0.2.2", '"${EMPTY}"')),
    dns_search: () => pick("example.invalid", list("a.invalid", "b.invalid")),
    entrypoint: command,
    env_file: () =>
      pick(
        "a.env",
        list(
          "a.env",
          "./b.env",
          "{path: none.env, required: false}",
          "{path: raw.env, format: raw}",
        ),
      ),
    environment: () => pairs("A", "B", "TAG", "UNSET", "SHARED"),
    expose: () => list("80", '"81"', '"90-92/udp"'),
    extra_hosts: () =>
      pick(
        list('"a:192.0.2.1"', '"b=[2001:db8::1]"'),
        map("c: 192.0.2.3", 'd: [192.0.2.4, "::1"]'),
      ),
    healthcheck: () =>
      map(
        `test: ${pick('"exit $$X"', "[CMD, a]", "[NONE]")}`,
        `interval: ${time()}`,
        `start_period: ${time()}`,
        `retries: ${pick("0", '"${COUNT}"')}`,
        `disable: ${flag()}`,
      ),
    hostname: () => JSON.stringify(text()),
    init: flag,
    labels: () => pairs("a.b", "c", "10").replace(/\b10:/, '"10":'),
    logging: () =>
      map(`driver: ${pick("local", "syslog")}`, `options: ${map("max-size: 1m", "max-file: 3")}`),
    memswap_limit: () => pick(size(), "-1"),
    networks: () =>
      pick(
        list("front", "back", "default"),
        map(
          "front: null",
          `back: ${map(`aliases: ${list("db", "sql")}`, "priority: 5")}`,
          "outside: {}",
        ),
      ),
    ports: () =>
      list(
        "3000",
        "22:22",
        '"8080:80"',
        '"53:53/udp"',
        '"127.0.0.1:${PORT}:81"',
        '"9-11:8-10"',
        '"7000-7005:70"',
        '"[::1]::6000"',
        "{target: 80, published: 8090}",
        '{target: 443, published: "443", mode: host, name: tls}',
      ),
    read_only: flag,
    restart: () => pick("no", "always", "on-failure:3", "unless-stopped"),
    secrets: () => list("token", "{source: key, target: k, mode: 0400}", "{source: legacy}"),
    shm_size: size,
    stop_grace_period: time,
    sysctls: () => pairs("net.a", "net.b"),
    tmpfs: () => pick("/run", list("/run", '"/tmp:size=1m,mode=1777"')),
    ulimits: () =>
      map(`nproc: ${pick("100", '"${COUNT}"')}`, `nofile: ${pick("-1", "{soft: 1, hard: 2}")}`),
    user: () => pick('"1000"', "1000:1000", "www"),
    volumes: () =>
      list(
        ...["data:/data", "/anonymous/", "./conf:/etc/conf:ro", "../up:/up:z,rshared", "~/x:/x"],
        ...[
          "cache:/cache:nocopy",
          '"${UNSET:-./files}:/data2"',
          "/var/log/:/log:cached",
          "bound:/bound",
        ],
        `{type: bind, source: rel, target: /rel, read_only: ${flag()}, bind: ${map("create_host_path: false")}}`,
        "{type: volume, source: cache, target: /sub, volume: {subpath: a}}",
        `{type: tmpfs, target: /mem, tmpfs: {size: ${size()}, mode: 0755}}`,
      ).replace("./conf:", pick("./conf:", "./other:")),
    "x-note": () => map("a: 1", "b: [x]"),
  };
}
