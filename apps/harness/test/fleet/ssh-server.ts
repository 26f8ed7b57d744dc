import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { canChangeUser } from "@flotilla/test-support/abilities";
import { expect } from "vitest";
import { freePorts, RealProcess, waitFor } from "../../src/index.js";
import { run } from "../run.js";

const SSHD = "/usr/sbin/sshd";
/** Debian's package openssh-server, and the right to let users in. */
export const canSsh: boolean = existsSync(SSHD) && canChangeUser;

/** OpenSSH's server on a loopback port, and an agent that has the key to it. */
export class SshServer {
  readonly port: number;
  readonly agent: string;
  readonly #directory: string;
  #agentProcess: RealProcess | undefined;
  #serverProcess: RealProcess | undefined;

  private constructor(directory: string, port: number) {
    this.#directory = directory;
    this.port = port;
    this.agent = join(directory, "agent.sock");
  }

  static async start(directory: string): Promise<SshServer> {
    mkdirSync(directory, { mode: 0o700 });
    // sshd refuses to run without it; the package's service makes it.
    mkdirSync("/run/sshd", { recursive: true, mode: 0o755 });
    const [port = 0] = await freePorts(1);
    const server = new SshServer(directory, port);
    const args = ["-D", "-a", server.agent];
    server.#agentProcess = await server.#run("ssh-agent", args, () => existsSync(server.agent));
    const key = await makeKey(join(directory, "user"));
    writeFileSync(join(directory, "authorized_keys"), readFileSync(`${key}.pub`));
    const added = await run("ssh-add", ["-q", key], { env: { SSH_AUTH_SOCK: server.agent } });
    expect(added.code).toBe(0);
    await server.restart();
    return server;
  }

  /** Restarts the server with a new host key, as on a reinstalled machine. */
  async restart(): Promise<void> {
    await this.#serverProcess?.stop();
    const host = join(this.#directory, "host");
    rmSync(host, { force: true });
    await makeKey(host);
    const config = join(this.#directory, "config");
    const settings = {
      ListenAddress: `127.0.0.1:${this.port}`,
      HostKey: host,
      AuthorizedKeysFile: join(this.#directory, "authorized_keys"),
      PidFile: "none",
      LogLevel: "VERBOSE",
      PermitRootLogin: "prohibit-password",
      StrictModes: "no",
      UsePAM: "no",
    };
    const lines = Object.entries(settings).map(([name, value]) => `${name} ${value}\n`);
    writeFileSync(config, lines.join(""));
    const args = ["-D", "-e", "-f", config];
    this.#serverProcess = await this.#run(SSHD, args, (log) => log.includes("Server listening"));
  }

  /** The number of TCP connections since the last start. */
  get connections(): number {
    return this.#serverProcess?.output().match(/^Connection from /gm)?.length ?? 0;
  }

  async stop(): Promise<void> {
    await Promise.all([this.#agentProcess?.stop(), this.#serverProcess?.stop()]);
  }

  async #run(
    command: string,
    args: string[],
    ready: (log: string) => boolean,
  ): Promise<RealProcess> {
    const log = join(this.#directory, `${basename(command)}.log`);
    rmSync(log, { force: true });
    const process = new RealProcess({ command, args, log });
    await waitFor(`${command} to be ready`, () => {
      if (!process.running) throw new Error(process.output());
      return ready(process.output());
    });
    return process;
  }
}

async function makeKey(path: string): Promise<string> {
  rmSync(`${path}.pub`, { force: true });
  const made = await run("ssh-keygen", ["-q", "-t", "ed25519", "-N", "", "-f", path]);
  expect(made.code, made.stderr).toBe(0);
  return path;
}
