// The proxies that `bench:ingress` compares with. All get the same routes, and log the same facts.
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { newestPath } from "../../../../scripts/tested-programs.mjs";
import { isInstalled } from "./pebble.js";

/** What a proxy serves. All addresses are on loopback. */
export interface ProxySetting {
  /** An empty directory for its configuration and its log. */
  readonly directory: string;
  readonly port: number;
  /** Each has a route to the backend. */
  readonly hosts: readonly string[];
  readonly backend: string;
}

/** A proxy that runs as one process. */
export interface OtherProxy {
  readonly name: string;
  readonly program: string;
  /** Writes its configuration, and returns its arguments. */
  configure(setting: ProxySetting): string[];
}

const TRAEFIK = newestPath("traefik");

const PROXIES: OtherProxy[] = [
  { name: "Traefik without a log", program: TRAEFIK, configure: traefik },
  {
    name: "Traefik",
    program: TRAEFIK,
    configure: (setting) => [
      ...traefik(setting),
      `--accesslog.filepath=${join(setting.directory, "access.log")}`,
      "--accesslog.format=json",
    ],
  },
  { name: "Caddy with fixed backends, without a log", program: "caddy", configure: caddy },
  { name: "HAProxy", program: "haproxy", configure: haproxy },
  { name: "nginx", program: "nginx", configure: nginx },
];

/** Returns the proxies that are installed, and warns of the others. */
export function installedProxies(): OtherProxy[] {
  return PROXIES.filter(({ name, program }) => {
    const isPresent = program === TRAEFIK ? existsSync(program) : isInstalled(program);
    if (!isPresent) console.warn(`skipped: ${name} needs ${program}`);
    return isPresent;
  });
}

/** Writes the configuration of an nginx that runs as one process, and returns its arguments. */
export function nginxArguments(directory: string, http: string): string[] {
  const file = write(
    directory,
    "nginx.conf",
    `daemon off; master_process off; pid nginx.pid; events {}
    http { keepalive_requests 1000000; ${http} }`,
  );
  return ["-e", "stderr", "-p", directory, "-c", file];
}

function traefik({ directory, port, hosts, backend }: ProxySetting): string[] {
  const routers = hosts.map((host, i) => [`r${i}`, { rule: `Host(\`${host}\`)`, service: "web" }]);
  const services = { web: { loadBalancer: { servers: [{ url: `http://${backend}` }] } } };
  const routes = JSON.stringify({ http: { routers: Object.fromEntries(routers), services } });
  return [
    `--providers.file.filename=${write(directory, "routes.yaml", routes)}`,
    `--entrypoints.web.address=127.0.0.1:${port}`,
    "--global.checknewversion=false",
    "--global.sendanonymoususage=false",
  ];
}

function caddy({ directory, port, hosts, backend }: ProxySetting): string[] {
  const sites = hosts.map(
    (host) => `http://${host}:${port} {\nbind 127.0.0.1\nreverse_proxy ${backend}\n}\n`,
  );
  const text = `{\nadmin off\nauto_https off\n}\n${sites.join("")}`;
  return ["run", "--config", write(directory, "Caddyfile", text)];
}

/** It logs to its standard output, which is a file. */
function haproxy({ directory, port, hosts, backend }: ProxySetting): string[] {
  const line = {
    ts: "%Ts.%ms",
    client: "%ci",
    method: "%HM",
    host: "%[capture.req.hdr(0),json]",
    path: "%HPO",
    duration: "%Ta",
    size: "%B",
    status: "%ST",
  };
  const text = `global
  log stdout format raw local0
  maxconn 1000
defaults
  mode http
  log global
  option forwardfor
  timeout connect 1s
  timeout client 30s
  timeout server 30s
frontend web
  bind 127.0.0.1:${port}
  http-request capture req.hdr(host) len 255
  log-format '${JSON.stringify(line)}'
${hosts.map((host) => `  use_backend web if { req.hdr(host),host_only -m str ${host} }`).join("\n")}
backend web
  server web ${backend}
`;
  return ["-db", "-f", write(directory, "haproxy.cfg", text)];
}

function nginx({ directory, port, hosts, backend }: ProxySetting): string[] {
  const line = {
    ts: "$msec",
    client: "$remote_addr",
    method: "$request_method",
    host: "$host",
    path: "$uri",
    duration: "$request_time",
    size: "$body_bytes_sent",
    status: "$status",
  };
  const servers = hosts.map(
    (host) =>
      `server { listen 127.0.0.1:${port}; server_name ${host}; location / { proxy_pass http://web; } }`,
  );
  return nginxArguments(
    directory,
    `log_format line escape=json '${JSON.stringify(line)}'; access_log access.log line;
    upstream web { server ${backend}; keepalive 64; }
    proxy_http_version 1.1;
    proxy_set_header Connection "";
    proxy_set_header Host $host;
    proxy_set_header X-Forwarded-For $remote_addr;
    ${servers.join("\n")}`,
  );
}

function write(directory: string, name: string, text: string): string {
  const path = join(directory, name);
  writeFileSync(path, text);
  return path;
}
