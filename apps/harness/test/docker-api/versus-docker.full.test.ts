// The same containers use the socket under Docker and under Flotilla, and must observe the same.
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { dockerUnavailable } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { Target } from "../compose/versus-docker/targets.js";
import { canRunNetworkCluster } from "../network/cluster.js";
import { assembleClients, hasClients } from "./clients.js";
import { SOCKET } from "./socket.js";

const PROMETHEUS = {
  scrape_configs: [
    {
      job_name: "docker",
      docker_sd_configs: [
        {
          host: `unix://${SOCKET}`,
          refresh_interval: "1s",
          filters: [{ name: "name", values: ["site-web"] }],
        },
      ],
    },
  ],
};

/** The container lives through a health check, each of the socket's verbs, its own exit and a removal. */
const SCENARIO = `since=$(date +%s)
  api() { docker exec site-client-1 /usr/bin/docker "$@"; }
  healthy() { until api ps -f name=brief | grep -q '(healthy)'; do sleep 0.2; done; }
  docker run -d --name brief --network site_default --health-cmd true --health-interval 1s localhost/base \\
    sh -c 'rm -f /tmp/end; trap "exit 0" TERM; until [ -e /tmp/end ]; do sleep 0.1; done; exit 3' >&2
  for verb in "stop brief" "start brief" "restart brief" "kill brief" "start brief" "exec brief touch /tmp/end"; do
    [ "$verb" = "start brief" ] || healthy
    api $verb >&2
  done
  until api ps -af name=brief | grep -q 'Exited (3)'; do sleep 0.2; done
  docker rm brief >&2
  sleep 2
  api events --since $since --until $(date +%s) -f container=brief \\
    --format '{{.Action}} {{index .Actor.Attributes "exitCode"}}{{index .Actor.Attributes "signal"}}'`;

/** Fields that only Docker has. The keys of `stats` depend on the kernel. */
const ONLY_DOCKER = new RegExp(
  [
    "memory_stats\\.(stats\\.|max_usage|failcnt)|percpu_usage|pids_stats\\.limit|blkio_stats\\.\\w+\\[",
    "Health\\.Log\\[\\]\\.Output|Config\\.(Healthcheck|StopTimeout|StopSignal)|GraphDriver\\.Data\\.|IPAM\\.Config\\[\\]\\.Gateway",
    "^\\.(Containerd\\b|DriverStatus\\[|FirewallBackend|DiscoveredDevices|KernelMemoryTCP)|^\\.(Runtimes|RegistryConfig)\\.",
  ].join("|"),
);

/** By call: exactly the fields that Flotilla leaves out, because no record has their values. */
const ABSENT = {
  "Homepage, Uptime Kuma: list": ["[].NetworkSettings.Networks.site_default.MacAddress"],
  "Diun: list by status": ["[].NetworkSettings.Networks.site_default.MacAddress"],
  "Promtail, nginx-proxy, Dozzle: inspect": [
    ".ResolvConfPath",
    ".HostnamePath",
    ".HostsPath",
    ".NetworkSettings.SandboxID",
    ".NetworkSettings.SandboxKey",
    ".NetworkSettings.Networks.site_default.MacAddress",
  ],
  "Prometheus, docker-gen: networks": ["[].Created"],
  "caddy-docker-proxy: network": [".Created", ".Containers[].MacAddress"],
  "Portainer: volumes": [".Volumes[].CreatedAt"],
  volume: [".CreatedAt"],
};

/** The keys of these objects are data. */
const MAPS = /\.(Labels|Containers|Options)$/;

/** Returns the type of every field, by its path. An array has the fields of its first element. */
function typesOf(value: unknown, path = ""): [string, string][] {
  if (value === null) return [[path, "null"]];
  if (typeof value !== "object") return [[path, typeof value]];
  const isKeyed = !Array.isArray(value) && !MAPS.test(path);
  const inner = Object.entries(value)
    .slice(0, isKeyed ? undefined : 1)
    .flatMap(([key, one]) => typesOf(one, isKeyed ? `${path}.${key}` : `${path}[]`));
  return [[path, Array.isArray(value) ? "array" : "object"], ...inner];
}

/** Go reads null as an empty list, map or pointer, and an empty list has no element to compare. */
function differences(docker: unknown, flotilla: unknown): string[] {
  const own = new Map(typesOf(flotilla));
  return typesOf(docker).flatMap(([path, type]) => {
    const found = own.get(path);
    const isEmpty = found === undefined && path.endsWith("[]") && own.has(path.slice(0, -2));
    const isNull = [type, found].includes("null") && found !== undefined;
    if (found === type || isEmpty || isNull || ONLY_DOCKER.test(path)) return [];
    return found === undefined ? path : `${path}: ${found}, not ${type}`;
  });
}

const root = mkdtempSync(join(tmpdir(), "flotilla-clients-"));
const targets: Target[] = [];
afterAll(async () => {
  for (const target of targets) await target[Symbol.asyncDispose]();
  rmSync(root, { recursive: true, force: true });
});

async function deploy(target: Target, socket: string, mounts: readonly string[]): Promise<void> {
  const service = (command: string, mode: string) => ({
    image: "localhost/base",
    command: ["sh", "-c", command],
    stop_signal: "SIGKILL",
    volumes: [...mounts, `${socket}:${SOCKET}:${mode}`],
  });
  const web = {
    image: "localhost/base",
    expose: ["80/tcp"],
    volumes: ["data:/data"],
    mem_limit: "64m",
    cpus: 0.5,
    devices: ["/dev/null:/dev/sink:rwm"],
    ulimits: { nofile: { soft: 512, hard: 1024 } },
    security_opt: ["no-new-privileges:true"],
    command: ["sh", "-c", "echo out; echo err >&2; exec httpd -f -h /etc"],
    healthcheck: { test: "true", interval: "5s" },
    labels: { "traefik.enable": "true", "traefik.http.routers.web.rule": "Host(`web.example`)" },
    stop_grace_period: "1s",
  };
  const traefik = "--providers.docker.exposedbydefault=false --global.checknewversion=false";
  const services = {
    web,
    client: service("exec sleep 3000", "rw"),
    traefik: service(`exec /usr/bin/traefik --entrypoints.web.address=:80 ${traefik}`, "ro"),
    prometheus: service("exec /usr/bin/prometheus --config.file=/usr/prometheus.json", "ro"),
  };
  const file = JSON.stringify({ name: "site", services, volumes: { data: {} } });
  await target.buildImage();
  await target.docker(
    `mkdir site; cd site; cat >compose.yaml <<'END'\n${file}\nEND\ndocker compose up -d --wait`,
  );
}

const onBoth = (commands: string) => Promise.all(targets.map((target) => target.docker(commands)));

describe.runIf(hasClients && canRunNetworkCluster && !dockerUnavailable())(
  "Docker's API",
  { timeout: 600_000 },
  () => {
    beforeAll(async () => {
      chmodSync(root, 0o755);
      const mounts = assembleClients(root);
      writeFileSync(join(root, "usr/prometheus.json"), JSON.stringify(PROMETHEUS));
      targets.push(await Target.docker(), await Target.flotilla("machine"));
      const [docker, flotilla] = targets;
      const host = await docker.docker("docker context inspect -f '{{.Endpoints.docker.Host}}'");
      await Promise.all([
        deploy(docker, host.trim().replace("unix://", ""), mounts),
        deploy(flotilla, SOCKET, mounts),
      ]);
    }, 600_000);

    it("answers the calls of other clients with Docker's statuses, fields and types", async () => {
      const printed = await onBoth(
        "docker exec site-client-1 /usr/bin/node /usr/scripts/calls.mjs",
      );
      const [docker, flotilla] = printed.map((text) => JSON.parse(text));
      for (const [name, { json, ...head }] of Object.entries(docker)) {
        expect.soft(flotilla[name], name).toMatchObject(head);
        expect.soft(differences(json, flotilla[name].json), name).toEqual(ABSENT[name] ?? []);
      }
    });

    it("shows a container's settings with Docker's values", async () => {
      const printed = await onBoth("docker exec site-client-1 /usr/bin/docker inspect site-web-1");
      const [[docker], [flotilla]] = printed.map((text) => JSON.parse(text));
      const compared = {
        HostConfig:
          "Devices Ulimits SecurityOpt ShmSize IpcMode UsernsMode ReadonlyPaths RestartPolicy",
        Config: "AttachStdin AttachStdout AttachStderr StdinOnce",
      };
      for (const [part, fields] of Object.entries(compared)) {
        for (const field of fields.split(" ")) {
          expect.soft(flotilla[part][field], field).toEqual(docker[part][field]);
        }
      }
    });

    it("gives Traefik, Prometheus, Docker's CLI, dockerode and python3-docker the same results", async () => {
      const [docker, flotilla] = await onBoth(
        "docker exec site-client-1 sh /usr/scripts/clients.sh",
      );
      for (const sign of [
        "port => 1 ",
        "/site-web-1 running true echoed",
        "exit_code=4",
        '_port_private":"80"',
      ]) {
        expect.soft(docker).toContain(sign);
      }
      expect(flotilla).toBe(docker);
    });

    it("sends a container's events in Docker's order", async () => {
      // Docker also announces the command of each health check.
      const [docker, flotilla] = (await onBoth(SCENARIO)).map((text) =>
        text.replace(/^exec_.*\n/gm, ""),
      );
      expect(docker).toContain("die 3");
      expect(flotilla).toBe(docker);
    });
  },
);
