import { describe, expect, it } from "vitest";
import { convert, web } from "./support.js";

const SHOP = `
services:
  web:
    build: { context: ./web, args: { VERSION: "2" }, target: production }
    command: serve --port 8080
    restart: unless-stopped
    environment: { MODE: production, UNSET: }
    networks: { front: { aliases: [www] }, back: }
    links: ["db:database"]
    secrets: [password]
    expose: [8080]
    depends_on:
      db: { condition: service_healthy, restart: true }
      migrate: { condition: service_completed_successfully }
      cache: { condition: service_started, required: false }
    deploy: { replicas: 3, update_config: { parallelism: 2, monitor: 7s, order: start-first } }
    x-flotilla: { ingress: shop.example.com }
  migrate:
    image: localhost/shop-web
    restart: always
    depends_on: [db]
    networks: [back]
  cache: { image: localhost/redis, networks: [back], container_name: redis }
  db:
    image: localhost/postgres
    networks: [back]
    volumes: [data:/var/lib/postgresql/data]
    healthcheck: { test: pg_isready -U $$USER, interval: 5s, retries: 7, start_period: 1m }
networks: { front: , back: { internal: true } }
volumes: { data: }
secrets: { password: { file: ./password.txt } }
`;
const FILES = { "password.txt": "hunter2" };

describe("an application", async () => {
  const shop = await convert(SHOP, FILES);

  it("becomes one template per service, in dependency order", () => {
    const order = shop.services.map(({ service }) => service);
    expect(order.indexOf("db")).toBeLessThan(order.indexOf("migrate"));
    expect(order.at(-1)).toBe("web");
    expect(shop.of("web").instances).toEqual([1, 2, 3].map((i) => `shop-web@${i}.service`));
    expect(shop.of("web").content).toMatchInlineSnapshot(`
      "[Unit]
      Description=Compose service web of project shop
      StartLimitIntervalSec=0

      [Container]
      Image=localhost/shop-web
      Pull=missing
      Exec=serve --port 8080
      Environment=MODE=production
      Network=shop_back:internal=true
      Network=shop_front:alias=www
      NetworkAlias=web
      NetworkLink=db:database
      NoNewPrivileges=false

      [Service]
      Restart=always
      RestartSec=500ms
      RestartSteps=5
      RestartMaxDelaySec=15s

      [X-Flotilla]
      Secret=compose.shop.password.f52f,target=/run/secrets/password,mode=0444
      Spread=flotilla.machine
      WaitFor=shop-cache@.service started optional
      WaitFor=shop-db@.service healthy
      WaitFor=shop-migrate@.service completed
      Ingress=shop.example.com 8080

      [X-Compose]
      Project=shop
      Service=web
      "
    `);
  });

  it("waits for dependencies without being stopped by them", () => {
    const { unit, flotilla } = shop.model("web");
    expect(flotilla.waitFor).toEqual([
      { unit: "shop-cache@.service", state: "started", optional: true },
      { unit: "shop-db@.service", state: "healthy", optional: false },
      { unit: "shop-migrate@.service", state: "completed", optional: false },
    ]);
    expect([...unit.requires, ...unit.bindsTo, ...unit.partOf]).toEqual([]);
  });

  it("runs an awaited service as a job that is repeated only after a failure", () => {
    expect(shop.of("migrate").mode).toBe("job");
    expect(shop.model("migrate").service).toMatchObject({ type: "oneshot", restart: "on-failure" });
  });

  it("converts names, volumes, health checks, builds and the update policy", () => {
    expect(shop.model("cache").container.networks).toEqual([
      { name: "shop_back", aliases: ["cache", "redis"], internal: true },
    ]);
    expect(shop.model("db").container).toMatchObject({
      volumes: [{ name: "shop_data", destination: "/var/lib/postgresql/data" }],
      health: { intervalMs: 5_000, retries: 7, startPeriodMs: 60_000, restarts: false },
    });
    expect(shop.of("web")).toMatchObject({
      update: { atOnce: 2, healthyMs: 7_000, revert: true, surge: true },
      image: { build: { dockerfile: "/app/web/Dockerfile", args: { VERSION: "2" } } },
    });
  });

  it("does not monitor an update with `monitor: 0s`", async () => {
    const { of } = await convert(web("deploy: { update_config: { monitor: 0s } }"));
    expect(of("web").update.healthyMs).toBe(0);
  });

  it("changes only the units that use a changed secret, and never contains its value", async () => {
    const next = await convert(SHOP, { "password.txt": "hunter3" });
    const changed = next.services.filter(
      ({ service, content }) => content !== shop.of(service).content,
    );
    expect(changed.map(({ service }) => service)).toEqual(["web"]);
    expect(`${shop.of("web").files[0].value}`).toBe("hunter2");
    expect(shop.services.map(({ content }) => content).join()).not.toContain("hunter");
  });

  it("keeps its units if only replicas, key order or line ends change", async () => {
    const text = SHOP.replace("replicas: 3", "replicas: 5")
      .replace("{ front: { aliases: [www] }, back: }", "{ back: , front: { aliases: [www] } }")
      .replaceAll("\n", "\r\n");
    expect((await convert(text, FILES)).of("web").content).toBe(shop.of("web").content);
  });
});

it.each([
  [
    "ports: ['8080:80', '127.0.0.1::53/udp', '9000-9002:90', 70]",
    [
      "PublishPort=8080:80",
      "PublishPort=127.0.0.1::53/udp",
      "PublishPort=9000-9002:90",
      "PublishPort=70",
    ],
  ],
  [
    "ulimits: { nofile: { soft: 10, hard: 20 }, memlock: -1 }",
    ["Ulimit=nofile=10:20", "Ulimit=memlock=-1"],
  ],
  ["user: '1000:50'\ngroup_add: [audio]", ["User=1000:50", "GroupAdd=audio"]],
  ["cap_drop: [ALL]\ncap_add: [NET_ADMIN]", ["DropCapability=ALL", "AddCapability=NET_ADMIN"]],
  ["tmpfs: ['/run:size=1m']\nread_only: true", ["Tmpfs=/run:size=1m", "ReadOnly=true"]],
  [
    "volumes: [{ type: tmpfs, target: /t, tmpfs: { size: 1k, mode: 01777 } }]",
    ["Tmpfs=/t:size=1024,mode=1777"],
  ],
  [
    "volumes: [/cache, '/etc/localtime:/etc/localtime:ro']",
    ["Volume=/cache", "Volume=/etc/localtime:/etc/localtime:ro"],
  ],
  ["volumes: ['/srv/files:/files']", ["Volume=/srv/files:/files", "Sticky=yes"]],
  ["restart: on-failure:3", ["Restart=on-failure", "StartLimitBurst=4"]],
  ["deploy: { restart_policy: { delay: 2s } }", ["Restart=always", "RestartSec=2000ms"]],
  ["cpus: 0.5\nmem_limit: 1m", ["CPUQuota=50%", "MemoryMax=1048576", "CPU=0.000", "Memory=0"]],
  [
    "deploy: { resources: { reservations: { cpus: '2', memory: 1k } } }",
    ["CPU=2.000", "Memory=1024"],
  ],
  ["deploy: { mode: global }", ["Global=true"]],
  [
    "deploy: { placement: { constraints: [node.labels.disk == ssd, node.hostname==n2], max_replicas_per_node: 1, preferences: [spread: node.labels.zone] } }",
    [
      "MachineMetadata=disk=ssd",
      "Machine=n2",
      "Conflicts=shop-web@*.service",
      "Spread=zone flotilla.machine",
    ],
  ],
  [
    "x-flotilla: { metadata: { zone: [a, b] }, job: true }",
    ["MachineMetadata=zone=a", "MachineMetadata=zone=b", "Type=oneshot"],
  ],
  [
    "x-flotilla: { ingress: [{ host: a.test, path: api, port: 1, strip: true }, 'b.test 2 tls=off'] }",
    ["Ingress=a.test/api 1 strip=true", "Ingress=b.test 2 tls=off"],
  ],
  [
    "expose: [80]\nx-flotilla: { ingress: [{ host: a.test, redirect: 'https://b.test' }, b.test basic-auth=users] }",
    ["Ingress=a.test redirect=https://b.test", "Ingress=b.test 80 basic-auth=users"],
  ],
  [
    "x-flotilla: { ingress: { host: a.test, port: 1, allow: ['10.0.0.0/8, ::1', 192.0.2.1], headers: { B: '100% {x}', A: 1 } } }",
    ['Ingress=a.test 1 allow=10.0.0.0/8,::1,192.0.2.1 header=A:1 "header=B:100%% {x}"'],
  ],
  [
    "x-flotilla: { ingress: { host: a.test, port: 1, forward-auth: { service: web, port: 2, uri: /x, copy-headers: [A, B], sign-in: /in } } }",
    ["Ingress=a.test 1 forward-auth=shop-web@.service:2/x auth-headers=A,B sign-in=/in"],
  ],
  ["x-flotilla: { ingress: { host: a.test, path: , port: 1 } }", ["Ingress=a.test 1"]],
  ["x-flotilla: { store: true }", ["Store=shop"]],
  ["network_mode: host\nextra_hosts: ['a:10.0.0.1']", ["Network=host", "AddHost=a:10.0.0.1"]],
  [
    "stop_signal: SIGINT\nstop_grace_period: 1m30s\ninit: true",
    ["StopSignal=SIGINT", "StopTimeout=90", "RunInit=true"],
  ],
  ["healthcheck: { disable: true }\nshm_size: 1g", ["HealthCmd=none", "ShmSize=1073741824"]],
])("converts %j", async (keys, lines) => {
  const { content } = (await convert(web(keys))).of("web");
  expect(content.split("\n")).toEqual(expect.arrayContaining(lines));
});

it("uploads a top-level secret for basic-auth without mounting it", async () => {
  const keys = "x-flotilla: { ingress: a.test 80 basic-auth=users }";
  const { of, model } = await convert(web(keys, "secrets: { users: { environment: TOKEN } }"));
  expect(of("web").files.map(({ value }) => `${value}`)).toEqual(["from-the-environment"]);
  expect(model("web").flotilla.ingress[0].basicAuth).toBe(of("web").files[0].name);
  expect(model("web").flotilla.secrets).toBeUndefined();
});

it("mounts inline, environment and external files with their owners", async () => {
  const { of, model } = await convert(
    web(
      "secrets: [{ source: a, target: token, uid: '7', mode: 0440 }, b]\nconfigs: [c]",
      "secrets: { a: { environment: TOKEN }, b: { external: true, name: shared } }\nconfigs: { c: { content: hi } }",
    ),
  );
  expect(of("web").files.map(({ value }) => `${value}`)).toEqual(["from-the-environment", "hi"]);
  expect(of("web").externals).toMatchObject([{ kind: "secret", name: "shared" }]);
  expect(model("web").flotilla).toMatchObject({
    secrets: [
      { options: { target: "/run/secrets/token", uid: "7", mode: "0440" } },
      { name: "shared" },
    ],
    configs: [{ options: { target: "/c", mode: "0444" } }],
  });
});

it("copies the mounts of volumes_from", async () => {
  const text = web(
    "volumes_from: ['db:ro']",
    "  db: { image: localhost/db, volumes: ['data:/d'] }\nvolumes: { data: }",
  );
  expect((await convert(text)).of("web").content).toContain("\nVolume=shop_data:/d:ro\n");
});

describe("keys that are not converted", () => {
  it.each([
    ["pid: container:db", '<stdin>:4: services.web.pid: "container:db" is not supported'],
    ["user: root\nnetworks:\n  default:\n    ipv4_address: 10.0.0.2", /:7: .*ipv4_address/],
    ["cap_add:\n  - NO_SUCH", /:4: services\.web\.cap_add: "NO_SUCH" is not a capability/],
    ["tmpfs:\n  - /a\n  - /b:bogus", /:6: services\.web\.tmpfs\[1\]: .*bogus/],
    [
      'working_dir: "/a\\nExecStartPre=/bin/false"',
      /:4: .*working_dir: the value .* is not supported/,
    ],
    ['environment: { A: "a\\0" }', /:4: .*NUL/],
    ["x-flotilla:\n  store: shop", /:5: .*expected true or false/],
    ["x-flotilla:\n  ingres: a.test", /:5: .*unknown key/],
    ["x-flotilla:\n  ingress: a.test", /:5: .*the port is missing/],
    ["x-flotilla:\n  ingress: { host: a.test, port: 1, basic-auth: }", /:5: .*Invalid value/],
    ["x-flotilla:\n  ingress: { host: a.test, port: 1, allow: [] }", /:5: .*Invalid value/],
    ["x-flotilla:\n  ingress: { host: a.test, port: 1, forward-auth: }", /:5: .*is missing/],
    ["x-flotilla:\n  ingress: { host: a.test, port: 1, basic_auth: a }", /:5: .*unknown key/],
    ["x-flotilla:\n  ingress: { host: , port: 1 }", /:5: .*the host is missing/],
    ["x-flotilla:\n  ingress: https://a.test 80", /:5: .*is a URL/],
    ["deploy: { placement: { constraints: [node.role == manager] } }", /:4: .*node\.role/],
    ["deploy: { replicas: 100000000 }", /:4: .*the limit is 1000 replicas/],
    ["volumes: ['./none.conf:/a:ro', { type: image, source: a, target: /b }]", /:4: .*type image/],
  ])("refuses %j at its line", async (keys, message) => {
    await expect(convert(web(keys))).rejects.toThrow(message);
  });

  it("reports all problems at once", async () => {
    const text = web("uts: host\nsecrets: [s]", "secrets:\n  s:\n    file: ./missing");
    const { details } = await convert(text).catch((error) => error);
    expect(details.join("\n")).toMatch(
      /:4: services.web.uts.*:8: secrets.s.file: .* does not exist/s,
    );
  });

  it("gives a reason for each key that it ignores", async () => {
    const { notices } = await convert(
      web("logging: { driver: local }\nuser: '1000680000'\nipc: private"),
    );
    expect(notices).toMatchObject([
      {
        kind: "ignored",
        key: "services.web.logging",
        message: expect.stringContaining("compose logs"),
      },
      { kind: "warning", key: "services.web.user", location: { line: 5 } },
    ]);
  });
});

describe("additional_contexts", () => {
  it("become named contexts, and a service among them is built first", async () => {
    const { services } = await convert(`
services:
  base: { build: ./base, image: localhost/base }
  web:
    build:
      context: .
      additional_contexts: { lib: /lib, os: "docker-image://localhost/os", base: "service:base" }
`);
    expect(services.find(({ service }) => service === "web")?.image.build).toMatchObject({
      contexts: {
        lib: "/lib",
        os: "docker-image://localhost/os",
        base: "docker-image://localhost/base",
      },
      prerequisites: [{ tags: ["localhost/base"] }],
    });
  });

  it.each([
    ["service:web", "the builds web -> web form a cycle"],
    ["https://git.invalid/a.git", "a remote context is not supported"],
  ])("refuse %s", async (value, message) => {
    const file = `services: { web: { build: { additional_contexts: { a: "${value}" } } } }`;
    await expect(convert(file)).rejects.toThrow(message);
  });
});
