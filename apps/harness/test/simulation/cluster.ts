// Real daemons and the real CLI on simulated computers.
import { btrfs } from "./edges/btrfs.js";
import { Caddy } from "./edges/caddy.js";
import { imagesEdge, Registry } from "./edges/images.js";
import { networkEdge } from "./edges/network.js";
import { UNIX_PROGRAMS } from "./edges/programs.js";
import { Repository } from "./edges/restic.js";
import { type Launch, runtimeEdge, Sandboxes, type Task } from "./edges/runtime.js";
import { storeEdge } from "./edges/store.js";
import { Host, type Kernel, Process } from "./kernel/host.js";
import type { Product } from "./product.js";

export const DATA_DIRECTORY = "/var/lib/flotilla";
const API_PORT = 49153;
const LEVELS = ["trace", "debug", "info", "warn", "error", "fatal"];

export class Machine extends Host {
  sandboxes: Sandboxes;
  daemon: Process;
  /** The result of `createNode`, while the daemon is up. */
  node;
  caddy: Caddy | undefined;
}

export interface ClusterOptions {
  readonly machines: number;
  /** Starts the application in a container. */
  readonly launch: Launch;
  /** Called with the process of each plain unit. It sleeps for `SECONDS`, and exits with `STATUS`. */
  readonly launchProgram: (task: Task) => void;
  /** Called whenever a proxy may answer differently. */
  readonly onRoutesChange: () => void;
  readonly log?: ((line: string) => void) | undefined;
}

export class Cluster {
  readonly machines: Machine[];
  readonly laptop: Host;
  readonly registry = new Registry();
  /** The daemon's table of the kinds of records, once one has started. */
  kinds: Record<string, { folder: string }> = {};
  readonly #kernel: Kernel;
  readonly #product: Product;
  readonly #options: ClusterOptions;
  #store;

  constructor(kernel: Kernel, product: Product, options: ClusterOptions) {
    this.#kernel = kernel;
    this.#product = product;
    this.#options = options;
    const { programs } = new Repository();
    const caddy = ({ stdout }) => void stdout.write("2.8.4\n");
    this.laptop = new Host(kernel, "laptop", "10.77.0.254");
    // No project is in a repository.
    const git = () => 128;
    this.laptop.programs.git = git;
    this.machines = Array.from({ length: options.machines }, (_, index) => {
      const machine = new Machine(kernel, `m${index + 1}`, `10.77.0.${index + 1}`);
      Object.assign(machine.programs, UNIX_PROGRAMS, programs, { btrfs, caddy, git });
      machine.disk.onChange = (path) => path.includes("/backends/") && options.onRoutesChange();
      return machine;
    });
  }

  get isWhole(): boolean {
    return this.machines.every(({ node }) => node !== undefined);
  }

  /** The store, without a machine's delay. */
  get store() {
    return this.#store.local;
  }

  get leader(): Machine | undefined {
    const id = this.machines.find(({ node }) => node)?.node.cluster().engine;
    return this.#machineOf(id);
  }

  async start(): Promise<void> {
    this.laptop.powerOn();
    const { startStore } = this.#product.load("store", new Process(this.laptop));
    // A single member needs no heartbeats, but the election timeout bounds the shortest lease.
    this.#store = await startStore({ listenClientUrls: [], heartbeatMs: 400, electionMs: 2_000 });
    for (const machine of this.machines) await this.powerOn(machine);
    const creation = this.flotilla(
      this.machines[0],
      "/",
      "token create laptop --role admin".split(" "),
    );
    await this.#kernel.clock.until(() => !creation.isAlive, 60_000);
    if (creation.exitCode !== 0) throw new Error(creation.output);
    this.laptop.environment.FLOTILLA_TOKEN = creation.printed.trim();
  }

  /** The store's timers are shared by all of its program's members, so the next run needs them cleared. */
  async stop(): Promise<void> {
    for (const machine of this.machines) this.powerOff(machine);
    await this.#store?.stop();
  }

  async powerOn(machine: Machine): Promise<void> {
    machine.powerOn();
    machine.sandboxes = new Sandboxes(machine, (task) => this.#launch(machine, task));
    await this.#startDaemon(machine);
  }

  powerOff(machine: Machine): void {
    machine.node = undefined;
    machine.powerOff();
  }

  /** As `systemctl restart flotillad`: the containers keep running, and a leader resigns. */
  async restartDaemon(machine: Machine): Promise<void> {
    const { node, daemon } = machine;
    machine.node = undefined;
    await node.handOver();
    daemon.end(0);
    await this.#kernel.clock.sleep(1_000);
    await this.#startDaemon(machine);
  }

  /** Starts `flotilla` on the laptop or on a machine. */
  flotilla(host: Host, cwd: string, argv: readonly string[], env = {}): Process {
    const process = new Process(host);
    const remote = this.machines.map(({ address }) => `http://${address}:${API_PORT}`).join(",");
    const endpoint = host === this.laptop ? remote : `unix://${DATA_DIRECTORY}/api.sock`;
    process.cwd = cwd;
    process.env = { ...process.env, ...env, FLOTILLA_ENDPOINT: endpoint };
    process.after(0, async () => {
      process.end(await this.#product.load("cli", process).main(argv, process.env));
    });
    return process;
  }

  #machineOf(id: string): Machine | undefined {
    return this.machines.find(
      ({ disk }) => disk.text(`${DATA_DIRECTORY}/machine-id`).trim() === id,
    );
  }

  async #startDaemon(machine: Machine): Promise<void> {
    const daemon = new Process(machine);
    const names = this.machines.map(({ name }) => name);
    const edges = {};
    const program = this.#product.load("daemon", daemon, edges);
    const { createNode, loadConfig, JobError } = program;
    this.kinds = program.registryKeys("/", program.FEATURE_KINDS).kinds;
    Object.assign(
      edges,
      storeEdge(this.#store, daemon, names),
      imagesEdge(daemon, this.registry, (id) => this.#machineOf(id), JobError),
      networkEdge(daemon),
      runtimeEdge(daemon, machine.sandboxes),
    );
    const flags = {
      name: machine.name,
      "public-ip": machine.address,
      "listen-api": `${machine.address}:${API_PORT}`,
      network: "true",
      "network-backend": "vxlan",
      "history-interval": "0",
    };
    const config = loadConfig({ flags, environment: {} });
    const { signal } = new AbortController();
    machine.daemon = daemon;
    // The lock of the data directory names its holder by the start time, the 22nd field.
    machine.disk.write(`/proc/${daemon.pid}/stat`, `${daemon.pid} (flotillad) S${" 1".repeat(30)}`);
    daemon.once("end", () => machine.disk.remove(`/proc/${daemon.pid}`));
    machine.node = await createNode({ config, log: this.#loggerOf(machine.name), signal });
  }

  #launch(machine: Machine, task: Task) {
    if (task.spec.container !== undefined) return this.#options.launch(task);
    // A pod's own process is idle until a signal ends it.
    if (task.spec.pod !== undefined) return undefined;
    // A container's unit first creates each path of the machine that it mounts.
    if (task.spec.argv[2]?.includes("mkdir -p")) {
      machine.disk.makeDirectories(task.spec.argv[3]);
      return void task.after(1, () => task.end(0));
    }
    if (task.spec.path.endsWith("/sh")) {
      task.after(Number(task.env.SECONDS) * 1_000, () => task.end(Number(task.env.STATUS ?? 0)));
      return void this.#options.launchProgram(task);
    }
    if (!task.spec.path.endsWith("/caddy")) throw this.#kernel.unsupported(task.spec.path);
    machine.caddy = new Caddy(task, this.#options.onRoutesChange);
    return undefined;
  }

  #loggerOf(name: string) {
    const child = ({ unit }) => this.#loggerOf(unit ? `${name} ${unit}` : name);
    const logger = { level: "info", child, isLevelEnabled: () => false };
    for (const [index, level] of LEVELS.entries()) {
      logger[level] = (...args) => {
        if (index < LEVELS.indexOf("info") || !this.#options.log) return;
        const plain = (_, value) => (typeof value === "bigint" ? `${value}` : value);
        this.#options.log(`${name} ${level}: ${JSON.stringify(args.toReversed(), plain)}`);
      };
    }
    return logger;
  }
}
