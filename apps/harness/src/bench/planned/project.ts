import { copyFileSync, existsSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { REPOSITORY } from "../../cluster/executables.js";
import { REGISTRY } from "../docker/registry.js";
import { HOST_NAME } from "./writes.js";

/** The way from the client to the application. All but `ingress` are a service of the project. */
export type ProxyKind = "ingress" | "caddy" | "traefik";

/** The parts of the project that operations change. */
export interface Settings {
  /** The images have the tags 1 and 2. */
  readonly webTag: number;
  readonly databaseTag: number;
  readonly secret: string;
  readonly hasSecondRoute: boolean;
  readonly hasStandby: boolean;
}

/** The files that stay the same during a run. */
export interface Project {
  readonly directory: string;
  readonly proxy: ProxyKind;
  /** Has the proxy's program. Every machine sees it at this path. */
  readonly programs: string;
}

/** Writes everything below `parent` that does not depend on the {@link Settings}. */
export async function createProject(parent: string, proxy: ProxyKind): Promise<Project> {
  const [directory, programs] = [join(parent, "shop"), join(parent, "programs")];
  mkdirSync(directory);
  mkdirSync(programs);
  const source = join(REPOSITORY, "apps/harness/src/bench/planned/shop.py");
  copyFileSync(source, join(directory, "shop.py"));

  if (proxy === "traefik") {
    const { newestPath } = await import(join(REPOSITORY, "scripts/tested-programs.mjs"));
    const traefik: string = newestPath("traefik");
    if (!existsSync(traefik)) {
      throw new Error(`${traefik} is missing\nhint: npm run test:full installs it`);
    }
    copyFileSync(traefik, join(programs, "traefik"));
  } else if (proxy === "caddy") {
    copyFileSync("/usr/bin/caddy", join(programs, "caddy"));
    writeFileSync(join(programs, "Caddyfile"), ":80\nreverse_proxy web:8000\n");
  }
  return { directory, proxy, programs };
}

/** Writes the Compose file and the secret. */
export function writeSettings(project: Project, settings: Settings): void {
  const db = {
    ...service(
      `postgres:${settings.databaseTag}`,
      "/usr/lib/postgresql/15/bin/pg_isready -h 127.0.0.1",
    ),
    environment: { POSTGRES_HOST_AUTH_METHOD: "trust" },
    volumes: ["db:/var/lib/postgresql/data"],
    configs: [{ source: "schema", target: "/docker-entrypoint-initdb.d/schema.sql" }],
  };
  const redis = {
    ...service("redis:1", "redis-cli -e ping"),
    command: "redis-server --appendonly yes --protected-mode no",
    volumes: ["redis:/data"],
  };
  const model = {
    services: { web: webService(project, settings), db, redis, ...proxyServices(project) },
    volumes: {
      uploads: {},
      redis: {},
      db: settings.hasStandby ? { "x-flotilla": { standby: true } } : {},
    },
    configs: {
      "shop.py": { file: "shop.py" },
      // Without a key, a repeated request shows as a second row.
      schema: { content: "CREATE TABLE orders (id text);" },
    },
    secrets: { token: { file: "token" } },
  };
  writeFileSync(join(project.directory, "token"), settings.secret);
  writeFileSync(join(project.directory, "compose.yaml"), JSON.stringify(model));
}

function service(image: string, test: string): object {
  return {
    image: `${REGISTRY}/${image}`,
    restart: "always",
    healthcheck: { test, interval: "10s", start_period: "2m", start_interval: "1s" },
  };
}

function webService({ proxy }: Project, { webTag, hasSecondRoute }: Settings): object {
  const hosts = hasSecondRoute ? [HOST_NAME, `www.${HOST_NAME}`] : [HOST_NAME];
  const ingress = hosts.map((host) => `${host} 8000 tls=off`);
  const labels = {
    "traefik.enable": "true",
    "traefik.http.routers.web.rule": `Host(\`${HOST_NAME}\`)`,
  };
  const healthy = { condition: "service_healthy" };
  return {
    ...service(`python:${webTag}`, "curl -sf 127.0.0.1:8000"),
    command: "gunicorn --bind :8000 --threads 8 shop",
    expose: [8000],
    depends_on: { db: healthy, redis: healthy },
    volumes: ["uploads:/uploads"],
    configs: ["shop.py"],
    secrets: ["token"],
    ...(proxy === "ingress" && { "x-flotilla": { ingress } }),
    ...(proxy === "traefik" && { labels }),
  };
}

function proxyServices({ proxy, programs }: Project): object {
  if (proxy === "ingress") return {};
  const mount = `${programs}:/opt:ro`;
  const caddy = { command: "/opt/caddy run --config /opt/Caddyfile", volumes: [mount] };
  const traefik = {
    command: [
      "/opt/traefik",
      "--providers.docker.exposedbydefault=false",
      "--entrypoints.web.address=:80",
      "--global.checknewversion=false",
      "--global.sendanonymoususage=false",
    ],
    volumes: [mount, "/var/run/docker.sock:/var/run/docker.sock:ro"],
  };
  const own = proxy === "traefik" ? traefik : caddy;
  return { proxy: { image: `${REGISTRY}/python:1`, ports: ["80:80"], ...own } };
}
