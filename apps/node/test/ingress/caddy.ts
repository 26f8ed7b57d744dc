import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type RequestListener, request } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buffer, text } from "node:stream/consumers";
import { freePorts, waitFor } from "@flotilla/test-support";
import { readIngressRule } from "@flotilla/units/internal";
import { claimsOf } from "../../src/features/ingress/claims.js";
import { readHtpasswd } from "../../src/features/ingress/htpasswd.js";
import { loggerNames } from "../../src/features/ingress/logs/serving-projects.js";
import {
  authFolder,
  BackendFiles,
  routeFolder,
} from "../../src/features/ingress/proxy/backend-files.js";
import { loadConfig, traitsOf } from "../../src/features/ingress/proxy/caddy-admin.js";
import { bootstrapConfig, caddyConfig } from "../../src/features/ingress/proxy/caddy-config.js";
import { buildRoutes, routeName } from "../../src/features/ingress/route-table.js";

/** The user ann with the password "secret". */
export const HTPASSWD = "ann:$2y$04$rl18llXy1.eDhJZi8/QIJ.QY/HByZWjEuRuNKDVc/U6ZmsyclBG5m";

export const basic = (login: string) => ({ authorization: `Basic ${btoa(login)}` });

const echo: RequestListener = async (incoming, response) => {
  const { url, method, headers, socket } = incoming;
  const body = await text(incoming).catch(() => "");
  response.setHeader("content-type", "application/json").setHeader("x-backend", "yes");
  response.end(JSON.stringify({ port: socket.localPort, url, method, headers, body }));
};

/** Starts a real Caddy, and configures it as a machine's proxy does. */
export async function startCaddy(program: string) {
  const home = mkdtempSync(join(tmpdir(), "flotilla-caddy-"));
  const paths = {
    adminSocket: join(home, "admin.sock"),
    backends: join(home, "backends"),
    gates: join(home, "gates"),
  };
  const [port, securePort] = await freePorts(2);
  writeFileSync(join(home, "start.json"), JSON.stringify(bootstrapConfig(paths)));
  const env = { HOME: home, PATH: process.env.PATH, HIDDEN: "a value of the environment" };
  const child = spawn(program, ["run", "--config", join(home, "start.json")], { env });
  let journal = "";
  child.stderr.on("data", (chunk) => {
    journal += chunk;
  });
  const { signal } = new AbortController();
  const start = JSON.stringify(bootstrapConfig(paths));
  await waitFor("Caddy", () => loadConfig(paths.adminSocket, start, signal).then(() => true));
  const traits = await traitsOf(program);
  const files = new BackendFiles(paths.backends, 0);
  const servers = [];

  /** Returns the address of a new backend. By default it describes the request. */
  async function backend(server = createServer(echo)): Promise<string> {
    await once(server.listen(0, "127.0.0.1"), "listening");
    servers.push(server);
    return `127.0.0.1:${server.address().port}`;
  }
  const usual = await backend();

  let routes = [];

  /**
   * Each line is `Ingress=` without the port, or its words. `projects` has the project of each line.
   * `held` has the lines of new routes that only a hold keeps. Only the secret `users` exists.
   */
  async function serve(
    lines,
    {
      settings = {},
      backends = [usual],
      auth = [],
      projects = [],
      held = [],
      waitMs = 600_000,
      dashboard,
      withoutShortcuts = false,
    } = {},
  ) {
    const readRule = (line) => {
      const [address, ...options] = typeof line === "string" ? line.split(" ") : line;
      const rule = readIngressRule([address, "1", "tls=off", ...options]);
      if ("message" in rule) throw new Error(rule.message);
      return rule;
    };
    const declared = lines.map(readRule);
    const holds = held.map((line) => ({ project: projects[0], rule: readRule(line), isNew: true }));
    const login = { id: "secret:users/1", accounts: readHtpasswd(Buffer.from(HTPASSWD)) };
    const claims = declared.flatMap((rule, index) =>
      claimsOf("a.service", [rule], { compose: { project: projects[index] } }),
    );
    ({ routes } = buildRoutes(claims, holds));
    const rules = routes.map(({ rule }) => rule);
    const config = caddyConfig({
      paths,
      traits,
      settings,
      waitMs,
      dashboard,
      withoutShortcuts,
      logFile: join(home, "access.log"),
      certificates: new Map(),
      http: `127.0.0.1:${port}`,
      https: `127.0.0.1:${securePort}`,
      rules,
      loggers: loggerNames(routes),
      logins: new Map(
        rules.filter((rule) => rule.basicAuth === "users").map((rule) => [routeName(rule), login]),
      ),
    });
    const services = rules.flatMap(({ forwardAuth }) => forwardAuth ?? []);
    await files.update(
      new Map([
        ...rules.map((rule) => [routeFolder(rule), backends]),
        ...services.map((service) => [authFolder(service), auth]),
      ]),
    );
    await loadConfig(paths.adminSocket, JSON.stringify(config), signal);
    // The previous configuration's listener closes a moment later.
    await waitFor("one listener", () => listeners(port) === 1);
    return config;
  }

  /** Sends `HOST/PATH` with the path as it stands. */
  async function get(address: string, { body, headers, from, ...options } = {}) {
    const [, host, path] = /^([^/]*)(.*)$/s.exec(address);
    const sent = request({
      host: "127.0.0.1",
      port,
      path: path || "/",
      agent: false,
      localAddress: from,
      method: body === undefined ? "GET" : "POST",
      headers: { host, ...headers },
      ...options,
    });
    const [response] = await once(sent.on("error", () => undefined).end(body), "response");
    const bytes = await buffer(response);
    const seen = bytes[0] === 0x7b ? JSON.parse(`${bytes}`) : undefined;
    return { status: response.statusCode, headers: response.headers, bytes, seen };
  }

  return {
    home,
    port,
    traits,
    backend,
    serve,
    /** Gives all routes these backends, without a reload. */
    setBackends: (addresses: string[]) =>
      files.update(new Map(routes.map(({ rule }) => [routeFolder(rule), addresses]))),
    get,
    adminSocket: paths.adminSocket,
    gates: paths.gates,
    status: async (address: string, options = {}) => (await get(address, options)).status,
    journal: () => journal,
    table: () => ({ routes }),
    async [Symbol.asyncDispose]() {
      for (const server of servers) server.close();
      child.kill("SIGKILL");
      await once(child, "close");
      rmSync(home, { recursive: true });
    },
  };
}

function listeners(port: number): number {
  const address = `0100007F:${port.toString(16).toUpperCase().padStart(4, "0")} 00000000:0000 0A`;
  return readFileSync("/proc/net/tcp", "utf8").split(address).length - 1;
}

/** Answers as an authentication service: the cookie `session=NAME` passes. */
export function authService(asked: object[] = []) {
  return createServer(({ url, method, headers }, response) => {
    asked.push({ url, method, headers });
    const [, user] = /session=(.*)/.exec(headers.cookie ?? "") ?? [];
    if (user === undefined) response.writeHead(401, { "x-login": "here" }).end("log in");
    else response.writeHead(202, { "remote-user": user }).end();
  });
}
