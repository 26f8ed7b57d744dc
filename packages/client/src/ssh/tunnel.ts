import { spawn } from "node:child_process";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, sep } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { ConnectionOptions, Endpoint } from "../index.js";
import { ClientError } from "../index.js";
import { type SshOptions, sshArguments, sshHost } from "./ssh-options.js";

const LOOK_MS = 20;

/**
 * Routes every endpoint through `ssh.tunnel`, if it is set. Each gets its own tunnel, opened on
 * first use. If that host cannot be reached, the `alternatives` are tried in turn.
 */
export function throughTunnel(
  ssh: SshOptions,
  alternatives: () => readonly SshOptions[] = () => [],
): Pick<ConnectionOptions, "reach"> {
  const { tunnel } = ssh;
  if (tunnel === undefined) return {};
  if (sep === "\\") {
    const message = "--tunnel needs Unix sockets, which Node does not have on Windows";
    throw new ClientError("bad-context", message, {
      hint: "forward the API's port with ssh -L, and give its local address with --endpoint",
    });
  }
  const ways = new Map<string, Promise<Endpoint>>();
  let gates: readonly SshOptions[] | undefined;
  async function open(endpoint: Endpoint): Promise<Endpoint> {
    gates ??= [ssh, ...alternatives()];
    let failure: unknown;
    for (const gate of gates) {
      try {
        const near = await openTunnel(gate.tunnel ?? "", endpoint, gate);
        gates = [gate, ...gates.filter((other) => other !== gate)];
        return near;
      } catch (error) {
        failure ??= error;
      }
    }
    throw failure;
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
 * Opens an SSH tunnel to an endpoint, and returns its local end: a unix socket in a private
 * directory. The tunnel and the directory are removed when this process exits.
 */
async function openTunnel(
  tunnel: string,
  endpoint: Endpoint,
  options: SshOptions,
): Promise<Endpoint> {
  const folder = mkdtempSync(join(tmpdir(), "flotilla-tunnel-"));
  const path = join(folder, "api.sock");
  const far =
    endpoint.type === "unix" ? endpoint.path : `${bracketed(endpoint.host)}:${endpoint.port}`;
  const ssh = spawn(
    "ssh",
    [
      ...sshArguments(options, tunnel, "forward"),
      "-N",
      "-L",
      `${path}:${far}`,
      "--",
      sshHost(tunnel).host,
    ],
    { stdio: ["ignore", "ignore", "pipe"] },
  );
  let errorText = "";
  let over = false;
  ssh.stderr.setEncoding("utf8").on("data", (text: string) => {
    errorText = (errorText + text).slice(-4_096);
  });
  ssh.once("error", (error) => {
    errorText += error.message;
    over = true;
  });
  ssh.once("exit", () => {
    over = true;
  });
  // ssh runs until this process exits, and must not keep it alive.
  ssh.unref();
  (ssh.stderr as unknown as { unref(): void }).unref();
  process.once("exit", () => {
    ssh.kill();
    rmSync(folder, { recursive: true, force: true });
  });
  while (!existsSync(path)) {
    if (over) throw noTunnel(options, errorText);
    await sleep(LOOK_MS);
  }
  const tls = endpoint.type === "tcp" && endpoint.tls && { tlsHost: endpoint.host };
  return { type: "unix", path, ...tls, text: `${endpoint.text} through ${tunnel}` };
}

function noTunnel({ tunnel = "", username }: SshOptions, errorText: string): ClientError {
  const { host, port } = sshHost(tunnel);
  const user = username === undefined ? "" : `${username}@`;
  return new ClientError("no-tunnel", `--tunnel: cannot connect through ${tunnel}`, {
    details: errorText.trim().split("\n").filter(Boolean),
    hint: `try: ${["ssh", ...port, `${user}${host}`].join(" ")}`,
  });
}

function bracketed(host: string): string {
  return host.includes(":") ? `[${host}]` : host;
}
