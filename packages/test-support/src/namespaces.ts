import { type ChildProcess, execFile, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { promisify } from "node:util";

const run = promisify(execFile);

/** A host on a {@link TestNetwork}, with its own network and host name. */
export interface TestHost {
  readonly name: string;
  readonly ip: string;
  /** Prefix this to a command to run it on the host. The command keeps the spawned process's ID. */
  readonly enter: readonly string[];
  /** Pulls its cable: packets to it are lost, not refused. */
  disconnect(): Promise<void>;
  /** Plugs its cable back in. */
  reconnect(): Promise<void>;
  /** Replaces its namespaces with fresh ones that have the same address. This changes `enter`. */
  reset(): Promise<void>;
}

/** Whether this process can create a {@link TestNetwork}. It needs root, iproute2 and util-linux. */
export function canCreateNetworks(): boolean {
  const links = "ip link add name br0 type bridge && ip link add name v0 type veth peer name v1";
  return spawnSync("unshare", ["--net", "--uts", "sh", "-c", links]).status === 0;
}

/**
 * Hosts in network namespaces, connected by a bridge in a namespace of its own. The namespaces have no
 * names and no route to the real network, and they vanish with their last process.
 *
 * @example
 * ```ts
 * await using network = await TestNetwork.create();
 * const [command, ...args] = (await network.addHost("n1")).enter;
 * spawn(command, [...args, "ip", "address"]);
 * ```
 */
export class TestNetwork implements AsyncDisposable {
  readonly #holders: ChildProcess[] = [];
  #bridge = 0;
  #hosts = 0;
  #subnet = "";

  /** `subnet` is the first three bytes of its addresses. The hosts count from 1, and the bridge has 254. */
  static async create({ subnet = "10.77.0" }: { subnet?: string } = {}): Promise<TestNetwork> {
    const network = new TestNetwork();
    network.#subnet = subnet;
    network.#bridge = await network.#hold();
    await ip(
      network.#bridge,
      "link add name br0 address 02:77:00:00:00:fe type bridge",
      `address add ${subnet}.254/24 dev br0`,
      "link set br0 up",
    );
    return network;
  }

  /** The ID of a process in the bridge's namespace. */
  get pid(): number {
    return this.#bridge;
  }

  /** Prefix this to a command to run it in the bridge's namespace, for example to filter packets. */
  get enter(): readonly string[] {
    return ["nsenter", "--target", String(this.#bridge), "--net"];
  }

  /** Adds a host whose default route leads to the bridge. */
  async addHost(name: string): Promise<TestHost> {
    const number = ++this.#hosts;
    const address = `${this.#subnet}.${number}`;
    const port = `port${number}`;
    let pid = await this.#plugIn(name, number);
    return {
      name,
      ip: address,
      get enter() {
        return ["nsenter", "--target", String(pid), "--net", "--uts"];
      },
      disconnect: () => ip(this.#bridge, `link set ${port} nomaster`),
      reconnect: () => ip(this.#bridge, `link set ${port} master br0`),
      reset: async () => {
        await ip(this.#bridge, `link delete ${port}`);
        this.#holders.find((holder) => holder.pid === pid)?.stdin?.end();
        pid = await this.#plugIn(name, number);
      },
    };
  }

  /** Creates a host's namespaces and connects them to the bridge. Returns their holder's ID. */
  async #plugIn(name: string, number: number): Promise<number> {
    const pid = await this.#hold();
    // A fixed MAC address keeps the other hosts' ARP caches valid after a reset. It differs between networks.
    const bytes = [2, 0x77, this.#bridge >> 16, this.#bridge >> 8, this.#bridge, number];
    const mac = Buffer.from(bytes).toString("hex").match(/../g)!.join(":");
    await ip(
      this.#bridge,
      `link add port${number} type veth peer name eth0 address ${mac} netns ${pid}`,
      `link set port${number} master br0 up`,
    );
    await ip(
      pid,
      "link set lo up",
      `address add ${this.#subnet}.${number}/24 dev eth0`,
      "link set eth0 up",
      `route add default via ${this.#subnet}.254`,
    );
    await run("nsenter", ["--target", String(pid), "--uts", "hostname", name]);
    return pid;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const running = this.#holders.filter((each) => each.exitCode === null && !each.signalCode);
    for (const holder of running) holder.stdin?.end();
    await Promise.all(running.map((holder) => once(holder, "exit")));
  }

  /** Starts a process that keeps new namespaces alive until its input closes. Returns its ID. */
  async #hold(): Promise<number> {
    const holder = spawn("unshare", ["--net", "--uts", "sh", "-c", "echo; exec cat"], {
      stdio: ["pipe", "pipe", "inherit"],
    });
    this.#holders.push(holder);
    // Before this line arrives, the process may still be in the caller's namespaces.
    const [first] = await Promise.race([once(holder.stdout, "data"), once(holder, "exit")]);
    if (!Buffer.isBuffer(first)) throw new Error("cannot create a network namespace");
    return holder.pid!;
  }
}

/** Runs `ip` commands in the network namespace of a process. */
async function ip(pid: number, ...commands: string[]): Promise<void> {
  for (const command of commands) {
    await run("nsenter", ["--target", String(pid), "--net", "ip", ...command.split(" ")]);
  }
}
