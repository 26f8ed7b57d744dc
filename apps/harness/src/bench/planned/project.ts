import { copyFileSync, cpSync, existsSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { REPOSITORY } from "../../cluster/executables.js";
import { REGISTRY } from "../docker/registry.js";
import { APP_SERVERS, type Cell } from "./cells.js";
import { HOST_NAME } from "./writes.js";

const APPLICATIONS = join(REPOSITORY, "apps/harness/src/bench/planned/applications");

/** The way from the client to the application. All but `ingress` are a service of the project. */
export type ProxyKind = "ingress" | "caddy" | "traefik";

/** The parts of the project that operations change. */
export interface Settings {
  readonly cell: Cell;
  /** A file in the application's image has this number. */
  readonly version: number;
  /** The database's image has the tags 1 and 2. */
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
  for (const { name } of APP_SERVERS) {
    cpSync(join(APPLICATIONS, name), join(directory, name), { recursive: true });
    copyFileSync(join(APPLICATIONS, "time-restart.sh"), join(directory, name, "time-restart.sh"));
  }
  // No base image has Node.
  copyFileSync(process.execPath, join(directory, "node/node"));

  if (proxy === "traefik") {
    const { newestPath } = await import(join(REPOSITORY, "scripts/tested-programs.mjs"));
    const traefik: string = newestPath("traefik");
    if (!existsSync(traefik)) {
      throw new Error(`${traefik} is missing\nhint: npm run test:full installs it`);
    }
    copyFileSync(traefik, join(programs, "traefik"));
  } else if (proxy === "caddy") {
    copyFileSync("/usr/bin/caddy", join(programs, "caddy"));
    writeFileSync(join(programs, "Caddyfile"), ":80\nreverse_proxy web:80\n");
  }
  return { directory, proxy, programs };
}

/** Writes the Compose file, the secret and the application's version. */
export function writeSettings(project: Project, settings: Settings): void {
  const { server } = settings.cell;
  const db = {
    image: `${REGISTRY}/postgres:${settings.databaseTag}`,
    restart: "always",
    healthcheck: { test: "pg_isready -h 127.0.0.1" },
    environment: { POSTGRES_HOST_AUTH_METHOD: "trust" },
    volumes: ["db:/var/lib/postgresql/data"],
    configs: [{ source: "schema", target: "/docker-entrypoint-initdb.d/schema.sql" }],
  };
  const redis = {
    image: `${REGISTRY}/redis:1`,
    restart: "always",
    healthcheck: { test: "redis-cli -e ping" },
    command: "redis-server --appendonly yes --protected-mode no",
    volumes: ["redis:/data"],
  };
  const databases = server.usesDatabases ? { db, redis } : { db };
  const web = webService(project, settings, Object.keys(databases));
  const model = {
    services: { web, ...databases, ...proxyServices(project) },
    volumes: {
      uploads: {},
      redis: {},
      db: settings.hasStandby ? { "x-flotilla": { standby: true } } : {},
    },
    // Without a key, a repeated request shows as a second row.
    configs: { schema: { content: "CREATE TABLE orders (id text);" } },
    secrets: { token: { file: "token" } },
  };
  writeFileSync(join(project.directory, server.name, "version"), String(settings.version));
  writeFileSync(join(project.directory, "token"), settings.secret);
  writeFileSync(join(project.directory, "compose.yaml"), JSON.stringify(model));
}

function webService({ proxy }: Project, settings: Settings, databases: readonly string[]): object {
  const { server, check } = settings.cell;
  const hosts = settings.hasSecondRoute ? [HOST_NAME, `www.${HOST_NAME}`] : [HOST_NAME];
  const ingress = hosts.map((host) => `${host} 80 tls=off`);
  const labels = {
    "traefik.enable": "true",
    "traefik.http.routers.web.rule": `Host(\`${HOST_NAME}\`)`,
  };
  const healthy = { condition: "service_healthy" };
  return {
    build: { context: server.name, args: { REGISTRY } },
    restart: "always",
    command: server.command,
    expose: [80],
    depends_on: Object.fromEntries(databases.map((name) => [name, healthy])),
    volumes: [`uploads:${server.uploads}`],
    secrets: ["token"],
    ...(check.test !== undefined && { healthcheck: { test: check.test } }),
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
