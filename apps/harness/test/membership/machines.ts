import { X509Certificate } from "node:crypto";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Client, createClient } from "@flotilla/client";
import { expect } from "vitest";
import { FLOTILLA, FLOTILLAD, freePorts, RealProcess, waitFor } from "../../src/index.js";
import { run } from "../run.js";

export const GLOBAL_UNIT = "[Service]\nExecStart=/bin/sleep 100000\n[X-Fleet]\nGlobal=true\n";

interface MachineOptions {
  /** Goes before each command, such as the way into a network namespace. */
  readonly prefix?: readonly string[];
  /** A directory with installed commands. */
  readonly bin?: string;
  /** The data directory's path in the home directory. Default: `data`. */
  readonly data?: string;
  /** Flags of `init` and `join` besides --data-dir. */
  readonly flags: readonly string[];
}

/** A machine that is set up with `flotillad init` or `join`. It has a home directory of its own. */
export class Machine {
  readonly name: string;
  readonly home: string;
  readonly data: string;
  readonly api: Client;
  readonly flags: readonly string[];
  env: Record<string, string>;
  daemon: RealProcess | undefined;
  readonly #options: MachineOptions;
  #starts = 0;

  constructor(root: string, name: string, options: MachineOptions) {
    this.name = name;
    this.home = mkdtempSync(join(root, `${name}-`));
    this.data = join(this.home, options.data ?? "data");
    this.api = createClient({ endpoints: [`unix://${this.data}/api.sock`] });
    this.flags = [`--data-dir=${this.data}`, ...options.flags];
    this.env = { XDG_CONFIG_HOME: join(this.home, "config") };
    this.#options = options;
    // An empty root, so that no test installs a service on the host.
    mkdirSync(join(this.home, "root"));
  }

  get id(): string {
    return readFileSync(join(this.data, "machine-id"), "utf8").trim();
  }

  get tls() {
    const file = (name) => join(this.data, "pki", name);
    return { caFile: file("ca.crt"), certFile: file("machine.crt"), keyFile: file("machine.key") };
  }

  get certificate(): X509Certificate {
    return new X509Certificate(readFileSync(this.tls.certFile));
  }

  get addresses(): { api: string; clientUrl: string; peerUrl: string } {
    return JSON.parse(readFileSync(join(this.data, "pki/state.json"), "utf8")).addresses;
  }

  /** Runs `init` or `join` in the foreground, without waiting for it. */
  launch(...args: string[]): RealProcess {
    return this.#spawn([...args, "--foreground", ...this.flags]);
  }

  /** Creates a cluster, and returns the token that it prints. */
  async init(...args: string[]): Promise<string> {
    this.launch("init", ...args);
    return (await this.printed(/^flotillad join (\S+)$/m))[1];
  }

  async join(token: string, ...args: string[]): Promise<void> {
    this.launch("join", token, ...args);
    await this.printed(/ of cluster /);
  }

  /** Starts the daemon from the saved set-up, without waiting for it. */
  start(...args: string[]): RealProcess {
    return this.#spawn([`--data-dir=${this.data}`, ...args]);
  }

  /** Waits for output of the current daemon. Fails at once if it exits without it. */
  async printed(pattern: RegExp): Promise<RegExpExecArray> {
    const daemon = this.daemon!;
    await waitFor(
      `${this.name} to print ${pattern}`,
      () => !daemon.running || pattern.test(daemon.output()),
    );
    expect(daemon.output()).toMatch(pattern);
    return pattern.exec(daemon.output())!;
  }

  /** Runs `init` or `join` without --foreground, to its end. */
  setUp(...args: string[]) {
    const [verb, ...rest] = args;
    return this.flotillad(verb, ...this.flags, `--system-root=${this.home}/root`, ...rest);
  }

  flotillad(...args: string[]) {
    const [command, ...rest] = this.#command("flotillad", args);
    return run(command, rest, { env: this.env, timeoutMs: 180_000 });
  }

  flotilla(...args: string[]) {
    const [command, ...rest] = this.#command("flotilla", args);
    return run(command, rest, { env: this.env, timeoutMs: 180_000 });
  }

  /** Runs a `flotilla` command that must succeed, and returns its output. */
  async ok(...args: string[]): Promise<string> {
    const result = await this.flotilla(...args);
    expect(result, result.stderr).toMatchObject({ code: 0 });
    return result.stdout;
  }

  /** Waits until the machines have these roles, parts in the store and states, in any order. */
  async sees(...expected: string[]): Promise<void> {
    await waitFor(`members ${expected.join(", ")}`, async () => {
      const members = (await this.api.membership.members()).filter(
        ({ state }) => state !== "removed",
      );
      const seen = members.map(({ role, store, state }) => `${store ?? role} ${state}`);
      expect(seen.sort()).toEqual(expected.toSorted());
      return true;
    });
  }

  /** Waits until a unit is active on so many machines, and returns its main processes by machine. */
  pidsOf(unit: string, machines: number): Promise<Record<string, number>> {
    return waitFor(`${unit} on ${machines} machines`, async () => {
      const states = (await this.api.states()).filter(
        ({ name, active }) => name === unit && active === "active",
      );
      return (
        states.length === machines &&
        Object.fromEntries(states.map((each) => [each.machine, each.mainPid]))
      );
    });
  }

  async stop(): Promise<void> {
    await this.daemon?.stop();
  }

  #spawn(args: string[]): RealProcess {
    const [command, ...rest] = this.#command("flotillad", args);
    const log = join(this.home, `log.${++this.#starts}`);
    this.daemon = new RealProcess({ command, args: rest, log, env: this.env });
    return this.daemon;
  }

  #command(name: "flotilla" | "flotillad", args: readonly string[]): string[] {
    const { prefix = [], bin } = this.#options;
    const program = bin
      ? [join(bin, name)]
      : [process.execPath, name === "flotilla" ? FLOTILLA : FLOTILLAD];
    return [...prefix, ...program, ...args];
  }
}

/** A machine without mounts of its own writes its access log to this host's /var/log. */
function removeAccessLog(machine: Machine): void {
  if (!existsSync(join(machine.data, "machine-id"))) return;
  const link = `/var/log/flotilla-caddy-${machine.id}`;
  if (!existsSync(link)) return;
  for (const path of [realpathSync(link), link]) rmSync(path, { recursive: true, force: true });
}

/** The machines of one test file. */
export class Site implements AsyncDisposable {
  readonly root = mkdtempSync(join(tmpdir(), "flotilla-e2e-"));
  readonly machines: Machine[] = [];

  add(name: string, options: MachineOptions): Machine {
    const machine = new Machine(this.root, name, options);
    this.machines.push(machine);
    return machine;
  }

  /** Adds a machine with free loopback ports, and with a lease that outlasts stalls. */
  async local(name: string, ...flags: string[]): Promise<Machine> {
    const ports = await freePorts(3);
    const listeners = ["api", "peer", "client"].map(
      (each, i) => `--listen-${each}=127.0.0.1:${ports[i]}`,
    );
    return this.add(name, {
      // Outside a namespace, container networks would change the host's links and firewall.
      flags: [`--name=${name}`, ...listeners, "--machine-ttl=30", "--network=false", ...flags],
    });
  }

  async stopAll(): Promise<void> {
    await Promise.all(this.machines.map((machine) => machine.stop()));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stopAll();
    for (const machine of this.machines) removeAccessLog(machine);
    if (process.env["KEEP"]) console.log(`kept ${this.root}`);
    else rmSync(this.root, { recursive: true, force: true, maxRetries: 10 });
  }
}
