// The files of a home server: Traefik, a web site and twelve small projects, all with default timings.
import { execFileSync } from "node:child_process";
import { copyFileSync, existsSync, mkdirSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { REPOSITORY } from "../../cluster/executables.js";
import { SLEEPER } from "./machine.js";
import { REGISTRY } from "./registry.js";

/** The small projects. Each has the host name `NAME.test`. */
export const PROJECTS: readonly string[] = Array.from({ length: 12 }, (_, i) => `p${i + 1}`);
export const SITE_HOST = "site.test";
export const SITE_PORT = 8000;
export const TRAEFIK_PORT = 8080;
/** The size of the site's file `/large`. */
export const LARGE_BYTES = 300e6;

/** The number of projects that mount Docker's socket, as dashboards do. */
const SOCKET_USERS = 4;
const SOCKET = "/var/run/docker.sock:/var/run/docker.sock:ro";
const NETWORKS = { proxy: { external: true } };
/** Docker would wait 10 s for a program that ignores SIGTERM. */
const SERVICE = { restart: "always", stop_signal: "SIGKILL" };
const PROXIED = { ...SERVICE, networks: ["default", "proxy"] };

const NGINX_CONF = `daemon off;
events {}
http {
  access_log off;
  sendfile on;
  keepalive_requests 100000;
  server { listen 80; root /home; }
}`;

/** Installs the load generator, and puts the servers' programs and the site's files into a directory. */
export async function prepareHomeFiles(directory: string): Promise<void> {
  const script = 'command -v ab && command -v nginx || sh "$0" apache2-utils nginx-light';
  execFileSync("sh", ["-c", script, join(REPOSITORY, "scripts/apt-install.sh")]);

  const { newestPath } = await import(join(REPOSITORY, "scripts/tested-programs.mjs"));
  const traefik: string = newestPath("traefik");
  if (!existsSync(traefik)) {
    throw new Error(`${traefik} is missing\nhint: npm run test:full installs it`);
  }

  mkdirSync(directory);
  copyFileSync(traefik, join(directory, "traefik"));
  copyFileSync("/usr/sbin/nginx", join(directory, "nginx"));
  writeFileSync(join(directory, "nginx.conf"), NGINX_CONF);
  writeFileSync(join(directory, "index.html"), "hello\n");
  writeFileSync(join(directory, "large"), "");
  truncateSync(join(directory, "large"), LARGE_BYTES);
}

/** Writes the project with Traefik and the site. `files` is the directory of {@link prepareHomeFiles}. */
export function writeProxy(directory: string, files: string, siteKeys: object = {}): void {
  const image = `${REGISTRY}/debian`;
  const mount = `${files}:/home:ro`;
  const traefik = {
    ...PROXIED,
    image,
    command: [
      "/home/traefik",
      "--providers.docker.network=proxy",
      "--providers.docker.exposedbydefault=false",
      "--entrypoints.web.address=:80",
      "--global.checknewversion=false",
      "--global.sendanonymoususage=false",
    ],
    ports: [`${TRAEFIK_PORT}:80`],
    volumes: [SOCKET, mount],
  };
  const site = {
    ...PROXIED,
    image,
    command: "/home/nginx -c /home/nginx.conf",
    ports: [`${SITE_PORT}:80`],
    volumes: [mount],
    tmpfs: ["/var/lib/nginx"],
    labels: routeLabels("site"),
    ...siteKeys,
  };
  writeCompose(directory, { services: { traefik, site }, networks: NETWORKS });
}

/** Writes one of {@link PROJECTS}. Another `version` changes its web server, and not its database. */
export function writeProject(directory: string, name: string, version: number): void {
  const index = PROJECTS.indexOf(name);
  const image = `${REGISTRY}/busybox`;
  const app = {
    ...PROXIED,
    image,
    command: "httpd -f -h /etc",
    ports: [`${8100 + index}:80`],
    depends_on: ["db"],
    environment: { VERSION: `${version}` },
    volumes: ["./data:/data", ...(index < SOCKET_USERS ? [SOCKET] : [])],
    labels: routeLabels(name),
  };
  const db = {
    ...SERVICE,
    image,
    command: SLEEPER,
    volumes: ["db:/data"],
    healthcheck: { test: "true" },
  };
  writeCompose(directory, { services: { app, db }, volumes: { db: {} }, networks: NETWORKS });
}

function routeLabels(name: string): Record<string, string> {
  return {
    "traefik.enable": "true",
    [`traefik.http.routers.${name}.rule`]: `Host(\`${name}.test\`)`,
  };
}

function writeCompose(directory: string, model: object): void {
  mkdirSync(directory, { recursive: true });
  writeFileSync(join(directory, "compose.yaml"), JSON.stringify(model));
}
