import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { checkContainerSupport } from "@flotilla/container";
import { canCreateNetworks, type TestHost, TestNetwork, waitFor } from "@flotilla/test-support";
import { Boot, childOf, removeCgroups } from "../../src/cluster/boot.js";
import { FLOTILLA } from "../../src/index.js";
import { loadBusybox } from "../images/assemble.js";
import { busyboxContext } from "../images/support.js";
import { Machine } from "../membership/machines.js";
import { type RunResult, run } from "../run.js";
import { Disk } from "./disk.js";

/** The image that {@link NetworkCluster.loadBusybox} loads. */
export const BUSYBOX = "localhost/busybox:1";

export const canRunNetworkCluster =
  canCreateNetworks() &&
  existsSync("/bin/busybox") &&
  ["nft", "conntrack", "curl"].every((program) => spawnSync(program, ["--version"]).status === 0) &&
  (await checkContainerSupport()).available;
if (!canRunNetworkCluster) {
  console.warn("skipped: needs root, crun, busybox-static, curl, iproute2, nftables and conntrack");
}

export const hasWireguard = ["wg", "wireguard-go"].every(
  (program) => spawnSync(program, ["--version"]).status === 0,
);

/** Runs a command in a host's network namespace. A non-zero exit is a result, not an error. */
export function runOn(host: TestHost, ...command: string[]): Promise<RunResult> {
  return run(host.enter[0], [...host.enter.slice(1), ...command]);
}

/** A machine with its own network, processes and mounts. Its `api` works from the test's process. */
export class NetworkMachine extends Machine {
  readonly host: TestHost;
  /** Present if the cluster has `diskBytes`. */
  readonly disk: Disk | undefined;
  readonly #power: { boot?: Boot };
  /** The ID at the last power loss. A disk cannot be read while its machine is off. */
  #lastId: string | undefined;

  constructor(
    root: string,
    host: TestHost,
    flags: readonly string[],
    bin?: string,
    diskBytes?: number,
  ) {
    const power: { boot?: Boot } = {};
    super(root, host.name, {
      flags,
      bin,
      data: diskBytes === undefined ? "data" : "disk/data",
      get prefix() {
        if (power.boot === undefined) throw new Error(`${host.name} is powered off`);
        return power.boot.enter;
      },
    });
    this.host = host;
    this.#power = power;
    if (diskBytes !== undefined) this.disk = new Disk(dirname(this.data), diskBytes);
  }

  override get id(): string {
    return (this.isOn ? undefined : this.#lastId) ?? super.id;
  }

  get isOn(): boolean {
    return this.#power.boot !== undefined;
  }

  get ip(): string {
    return this.host.ip;
  }

  /** Prefix this to a command to run it on the machine, with its processes and mounts. */
  get enter(): readonly string[] {
    return this.#power.boot!.enter;
  }

  /** Returns the path by which the test reaches a file in the machine's mounts. */
  pathOf(file: string): string {
    return join(dirname(this.#power.boot!.proc), file);
  }

  /** Runs the CLI in the machine's network, with the test's files and working directory. */
  override flotilla(...args: string[]): Promise<RunResult> {
    const [command, ...rest] = [...this.host.enter, process.execPath, FLOTILLA, ...args];
    return run(command, rest, { env: this.env, timeoutMs: 300_000 });
  }

  /** Runs a command on the machine, with its processes and mounts. */
  exec(...command: string[]): Promise<RunResult> {
    const [first, ...rest] = [...this.enter, ...command];
    return run(first, rest, { env: this.env });
  }

  /** The PID of flotillad, if it runs. `daemon` is only the `nsenter` around it. */
  get daemonPid(): number | undefined {
    return this.daemon?.running ? childOf(this.daemon.pid) : undefined;
  }

  /** Signals flotillad and waits for its exit. */
  async endDaemon(signal: NodeJS.Signals): Promise<void> {
    const pid = this.daemonPid;
    if (pid !== undefined) process.kill(pid, signal);
    await this.daemon?.exited;
  }

  override stop(): Promise<void> {
    return this.endDaemon("SIGTERM");
  }

  /** Restarts flotillad and waits until it is up. SIGUSR2 hands the units over; SIGKILL is a crash. */
  async restartDaemon(signal: NodeJS.Signals = "SIGUSR2", ...args: string[]): Promise<void> {
    await this.endDaemon(signal);
    this.start(...args);
    await this.printed(/node is up/);
  }

  /**
   * Pulls the cable and kills all processes. Only the data directory remains. With a {@link disk}, it
   * also loses the writes that were not synced.
   */
  async powerOff(): Promise<void> {
    const { boot } = this.#power;
    if (boot === undefined) return;
    this.#lastId = existsSync(join(this.data, "machine-id")) ? this.id : undefined;
    this.#power.boot = undefined;
    await this.host.disconnect();
    try {
      await this.disk?.cutPower();
    } finally {
      await boot.end();
    }
    await this.daemon?.exited;
    await this.disk?.released();
    if (this.#lastId !== undefined) await removeCgroups(this.#lastId);
  }

  /** Boots with fresh namespaces and starts flotillad, without waiting: it may need a quorum. */
  async powerOn(): Promise<void> {
    await this.host.reset();
    await this.boot();
    this.start();
  }

  /** Boots without starting flotillad. */
  async boot(): Promise<void> {
    this.#power.boot = await Boot.start(this.host, join(this.home, "var"));
    await this.disk?.mount(this.#power.boot);
  }
}

export interface NetworkClusterOptions {
  /** 3 by default. They are named n1, n2, … and have the addresses 10.77.0.1, 10.77.0.2, … */
  readonly machines?: number;
  /** How many of the machines are workers, from the end. None by default. */
  readonly workers?: number;
  /** Flags of `init` and `join`. The TTL is 30 s unless they set it; a reboot waits for it. */
  readonly flags?: readonly string[] | ((name: string) => readonly string[]);
  /** Leaves the TTL to the daemon, instead of setting it to 30 s. */
  readonly keepsDefaultTtl?: boolean;
  /** A directory with the `flotillad` to run. This checkout's by default. */
  readonly bin?: string;
  /** Gives each machine a disk of this size, which can fill up and loses unsynced writes. */
  readonly diskBytes?: number;
  /** Runs for each machine before `init` or `join`, for example to set `env` or firewall rules. */
  readonly prepare?: (machine: NetworkMachine) => unknown;
}

/** Machines that were set up with `flotillad init` and `join`, and a client, on a private bridge. */
export class NetworkCluster implements AsyncDisposable {
  /** A temporary directory that all machines see. It is kept if KEEP is set. */
  readonly root = mkdtempSync(join(tmpdir(), "flotilla-e2e-"));
  readonly machines: NetworkMachine[] = [];
  readonly network: TestNetwork;
  /** A host without flotillad. */
  client!: TestHost;
  /** See {@link NetworkClusterOptions}. */
  keepsDefaultTtl = false;

  readonly #diskBytes: number | undefined;

  constructor(network: TestNetwork, diskBytes?: number) {
    this.network = network;
    this.#diskBytes = diskBytes;
  }

  /** The first machine's API. */
  get api() {
    return this.machines[0].api;
  }

  /**
   * Returns the environment of a CLI on another host, with the first machine's context. All hosts see
   * the same files, so the context's socket is left out: through it, the CLI would be on that machine.
   */
  remoteEnv(): { XDG_CONFIG_HOME: string } {
    const file = "flotilla/contexts.json";
    const contexts = readFileSync(join(this.machines[0].env["XDG_CONFIG_HOME"], file), "utf8");
    const home = mkdtempSync(join(this.root, "remote-"));
    mkdirSync(join(home, "flotilla"));
    writeFileSync(join(home, file), contexts.replace(/unix:[^,"]*,/g, ""), { mode: 0o600 });
    return { XDG_CONFIG_HOME: home };
  }

  /** Adds a booted machine that has not joined yet. */
  async addMachine(
    name: string,
    flags: readonly string[] = [],
    bin?: string,
    network: TestNetwork = this.network,
  ): Promise<NetworkMachine> {
    const hasTtl = flags.some((flag) => flag.startsWith("--machine-ttl"));
    const ttl = hasTtl || this.keepsDefaultTtl ? [] : ["--machine-ttl=30"];
    // Otherwise container DNS would forward to the resolver in this host's /etc/resolv.conf.
    const hasResolver = flags.some((flag) => flag.startsWith("--dns-forward"));
    const resolver = hasResolver ? [] : ["--dns-forward=127.0.0.1:5300"];
    // Otherwise a kernel without WireGuard would run the slow wireguard-go.
    const hasBackend = flags.some((flag) => flag.startsWith("--network-backend"));
    const backend = hasBackend ? [] : ["--network-backend=vxlan"];
    const host = await network.addHost(name);
    const all = [...ttl, ...resolver, ...backend, ...flags];
    const machine = new NetworkMachine(this.root, host, all, bin, this.#diskBytes);
    this.machines.push(machine);
    await machine.boot();
    return machine;
  }

  /** Runs the CLI on the first machine, as an admin. */
  flotilla(...args: string[]): Promise<RunResult> {
    return this.machines[0].flotilla(...args);
  }

  /** Like {@link flotilla}, but the command must succeed. Returns its output. */
  ok(...args: string[]): Promise<string> {
    return this.machines[0].ok(...args);
  }

  /** Runs a command, such as curl, on the client. */
  onClient(...command: string[]): Promise<RunResult> {
    return runOn(this.client, ...command);
  }

  /** Gives the cluster {@link BUSYBOX}. */
  loadBusybox(): Promise<void> {
    return loadBusybox(this.api, BUSYBOX);
  }

  /**
   * Builds {@link BUSYBOX} instead, for a test in which the builder matters. A cluster of an earlier
   * release needs that release's `bin`.
   */
  async buildBusybox(bin = dirname(FLOTILLA)): Promise<void> {
    const [{ host, env }] = this.machines;
    const [command, ...cli] = [...host.enter, process.execPath, join(bin, "flotilla")];
    const build = ["image", "build", "-t", BUSYBOX, busyboxContext(this.root)];
    const { code, stderr } = await run(command, [...cli, ...build], { env, timeoutMs: 300_000 });
    if (code !== 0) throw new Error(`cannot build ${BUSYBOX}: ${stderr}`);
  }

  /** Waits until a unit is active on a machine that is powered on, and returns that machine. */
  machineOf(unit: string): Promise<NetworkMachine> {
    return waitFor(`${unit} to be active`, async () => {
      const up = this.machines.filter(({ daemon }) => daemon?.running);
      const states = (await up[0].api.states()).filter(({ name }) => name === unit);
      return up.find(({ id }) => states.some((s) => s.machine === id && s.active === "active"));
    });
  }

  async powerOff(): Promise<void> {
    await Promise.all(this.machines.map((machine) => machine.powerOff()));
  }

  /** Powers all machines on after {@link powerOff}, and waits until they are up. */
  async powerOn(): Promise<void> {
    await Promise.all(this.machines.map((machine) => machine.powerOn()));
    await Promise.all(this.machines.map((machine) => machine.printed(/node is up/)));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.powerOff();
    await this.network[Symbol.asyncDispose]();
    if (process.env["KEEP"]) console.log(`kept ${this.root}`);
    else rmSync(this.root, { recursive: true, force: true, maxRetries: 10 });
  }
}

/** Starts a secure cluster in network namespaces. It has no route to the real network. */
export async function startNetworkCluster(
  options: NetworkClusterOptions = {},
): Promise<NetworkCluster> {
  const { machines: count = 3, workers = 0, flags = [], bin, prepare } = options;
  const cluster = new NetworkCluster(await TestNetwork.create(), options.diskBytes);
  cluster.keepsDefaultTtl = options.keepsDefaultTtl ?? false;
  try {
    for (let i = 1; i <= count; i++) {
      const name = `n${i}`;
      const own = typeof flags === "function" ? flags(name) : flags;
      const machine = await cluster.addMachine(name, own, bin);
      await prepare?.(machine);
    }
    cluster.client = await cluster.network.addHost("client");
    const [first, ...others] = cluster.machines;
    await first.init();
    const joining = others.map(async (machine, i) => {
      const role = i + 1 < count - workers ? "manager" : "worker";
      await machine.join((await first.api.membership.createJoinToken({ role })).token);
    });
    await Promise.all(joining);
    await waitFor("all machines", async () => (await first.api.machines()).length === count);
    // Until the third manager votes, the loss of the first stops the store.
    if (count - workers === 3) {
      await first.sees(...Array(3).fill("voter up"), ...Array(workers).fill("worker up"));
    }
    return cluster;
  } catch (error) {
    await cluster[Symbol.asyncDispose]();
    throw error;
  }
}
