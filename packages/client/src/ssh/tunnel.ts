import { execFile, spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import type { ConnectionOptions, Endpoint } from "../index.js";
import { ClientError } from "../index.js";
import { socketParent } from "./control-directory.js";
import { controlArguments, type SharedConnection, shareConnection } from "./shared-connection.js";
import { type SshOptions, sshHost } from "./ssh-options.js";

/** The time for a request to a master, which needs no network. */
const CONTROL_MS = 10_000;
/** The pause after a failed login. `ufw limit ssh` refuses the sixth within 30 seconds. */
const LOGIN_PAUSE_MS = 7_000;

/** The local end of a tunnel. */
interface Tunnel {
  readonly near: Endpoint;
  readonly closed: Promise<void>;
}

/**
 * Routes every endpoint through `ssh.tunnel`, if it is set. Each gets its own tunnel in a shared
 * connection, opened on first use and after its loss. If that host cannot be reached, the
 * `alternatives` are tried in turn. If a lost tunnel cannot be opened again, that is an outage of the
 * cluster, with the code `unreachable`.
 */
export function throughTunnel(
  ssh: SshOptions,
  alternatives: () => readonly SshOptions[] = () => [],
): Pick<ConnectionOptions, "reach"> {
  const { tunnel } = ssh;
  if (tunnel === undefined) return {};
  if (process.platform === "win32") {
    const message = "--tunnel needs Unix sockets, which Node does not have on Windows";
    throw new ClientError("bad-context", message, {
      hint: "forward the API's port with ssh -L, and give its local address with --endpoint",
    });
  }
  const ways = new Map<string, Promise<Endpoint>>();
  let gates: readonly SshOptions[] | undefined;
  let hasConnected = false;
  async function open(endpoint: Endpoint): Promise<Endpoint> {
    gates ??= [ssh, ...alternatives()];
    let failure: unknown;
    for (const gate of gates) {
      try {
        const { near, closed } = await openTunnel(gate, endpoint);
        void closed.then(() => ways.delete(endpoint.text));
        gates = [gate, ...gates.filter((other) => other !== gate)];
        hasConnected = true;
        return near;
      } catch (error) {
        failure ??= error;
      }
    }
    setTimeout(() => ways.delete(endpoint.text), LOGIN_PAUSE_MS).unref();
    if (!hasConnected || !ClientError.is(failure)) throw failure;
    const { message, details, hint } = failure;
    throw new ClientError("unreachable", message, { details, hint, cause: failure });
  }
  return {
    reach(endpoint) {
      const way = ways.get(endpoint.text) ?? open(endpoint);
      ways.set(endpoint.text, way);
      return way;
    },
  };
}

/**
 * Opens an SSH tunnel to an endpoint. Its local end is a unix socket in a private directory. Both are
 * removed when this process exits, and the connection stays for the next one.
 */
async function openTunnel(gate: SshOptions, endpoint: Endpoint): Promise<Tunnel> {
  const connection = await connectTo(gate);
  const folder = mkdtempSync(join(socketParent(), "flotilla-tunnel-"));
  const path = join(folder, "api.sock");
  const far =
    endpoint.type === "unix" ? endpoint.path : `${bracketed(endpoint.host)}:${endpoint.port}`;
  const request = (verb: string): string[] => [
    ...controlArguments(connection.path),
    "-O",
    verb,
    "-L",
    `${path}:${far}`,
    "server",
  ];
  const cancel = (): void => {
    spawnSync("ssh", request("cancel"), { stdio: "ignore", timeout: CONTROL_MS });
    rmSync(folder, { recursive: true, force: true });
  };
  process.once("exit", cancel);
  const closed = connection.closed.then(() => {
    process.off("exit", cancel);
    rmSync(folder, { recursive: true, force: true });
  });
  try {
    await promisify(execFile)("ssh", request("forward"), { timeout: CONTROL_MS });
  } catch (error) {
    connection[Symbol.dispose]();
    const { stderr = "" } = error as { stderr?: string };
    throw noTunnel(gate, stderr.split(/[\r\n]+/).filter(Boolean));
  }
  const tls = endpoint.type === "tcp" && endpoint.tls && { tlsHost: endpoint.host };
  const text = `${endpoint.text} through ${gate.tunnel}`;
  return { near: { type: "unix", path, ...tls, text }, closed };
}

async function connectTo(gate: SshOptions): Promise<SharedConnection> {
  const { tunnel = "", ...direct } = gate;
  const connection = await shareConnection(direct, tunnel).catch((error: unknown) => {
    throw ClientError.is(error) ? noTunnel(gate, error.details) : error;
  });
  if (connection === undefined) throw noTunnel(gate, ["cannot run ssh; install OpenSSH's client"]);
  return connection;
}

function noTunnel({ tunnel = "", username }: SshOptions, details: readonly string[]): ClientError {
  const { host, port } = sshHost(tunnel);
  const user = username === undefined ? "" : `${username}@`;
  return new ClientError("no-tunnel", `--tunnel: cannot connect through ${tunnel}`, {
    details,
    hint: `try: ${["ssh", ...port, `${user}${host}`].join(" ")}`,
  });
}

function bracketed(host: string): string {
  return host.includes(":") ? `[${host}]` : host;
}
