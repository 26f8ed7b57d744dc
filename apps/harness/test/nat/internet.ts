import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { type TestHost, TestNetwork } from "@flotilla/test-support";

/** The homes' public addresses. Like those of the public hosts, they are reserved for documentation. */
const HOMES = "198.51.100";
const PROVIDER = `${HOMES}.254`;

/** Like most home routers, it admits only answers. Random ports rule out hole punching. */
const ROUTER_RULES = `table ip router {
  chain input { type filter hook input priority 0; iifname wan ct state new drop; }
  chain forward { type filter hook forward priority 0; iifname wan ct state { new, invalid } drop; }
  chain postrouting { type nat hook postrouting priority 100; oifname wan masquerade fully-random; }
}`;

/** The properties of a home's connection. */
export interface Line {
  /** Added to each round trip. None by default. */
  readonly roundTripMs?: number;
  /** 1,500 bytes by default. Both ends report larger packets by ICMP, and neither clamps TCP's MSS. */
  readonly mtu?: number;
}

/** A typical line to a distant data centre. */
export const DISTANT: Line = { roundTripMs: 40, mtu: 1_400 };

/** The network namespace of a host, a router or the internet. */
type Place = Pick<TestHost, "enter">;

/** Runs shell commands in a network namespace. */
export function shellIn({ enter }: Place, script: string): string {
  return execFileSync(enter[0], [...enter.slice(1), "sh", "-ec", script], { encoding: "utf8" });
}

/**
 * Public hosts, and homes behind NAT, in network namespaces without a route to the real network.
 *
 * @example
 * ```ts
 * await using internet = await Internet.create();
 * const rented = await internet.network.addHost("rented"); // 203.0.113.1
 * const home = await internet.addHome(DISTANT);
 * const server = await home.lan.addHost("home"); // 192.168.1.1
 * ```
 */
export class Internet implements AsyncDisposable {
  /** Its hosts have public addresses. Its bridge's namespace routes between them and the homes. */
  readonly network: TestNetwork;
  readonly #homes: Home[] = [];

  private constructor(network: TestNetwork) {
    this.network = network;
  }

  static async create(): Promise<Internet> {
    const network = await TestNetwork.create({ subnet: "203.0.113" });
    // Packets to private addresses vanish without an answer.
    shellIn(network, "echo 1 >/proc/sys/net/ipv4/ip_forward; ip route add blackhole default");
    return new Internet(network);
  }

  /** Adds a home. All homes use 192.168.1.0/24, unless `subnet` has three other bytes. */
  async addHome(line: Line = {}, subnet = "192.168.1"): Promise<Home> {
    const lan = await TestNetwork.create({ subnet });
    const home = new Home(lan, this.network, `line${this.#homes.length}`);
    this.#homes.push(home);
    await home.connect(line);
    return home;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const home of this.#homes) await home[Symbol.asyncDispose]();
    await this.network[Symbol.asyncDispose]();
  }
}

/** A LAN behind a router that masquerades. */
export class Home implements AsyncDisposable {
  static #addresses = 0;
  /** Its bridge's namespace is the router, whose outer interface is `wan`. */
  readonly lan: TestNetwork;
  /** The router's present address on the internet. */
  publicIp = "";
  readonly #internet: Place;
  /** The line's interface at the provider. */
  readonly #port: string;
  #delay: ChildProcess | undefined;

  constructor(lan: TestNetwork, internet: Place, port: string) {
    this.lan = lan;
    this.#internet = internet;
    this.#port = port;
  }

  /** Lays the line to the provider. */
  async connect({ roundTripMs = 0, mtu = 1_500 }: Line): Promise<void> {
    const port = this.#port;
    if (roundTripMs > 0) await this.#startDelay(roundTripMs / 2);
    else shellIn(this.#internet, `ip link add ${port} type veth peer name wan`);
    shellIn(
      this.#internet,
      `ip link set wan netns ${this.lan.pid}
      ip link set ${port} mtu ${mtu} txqueuelen 10000 up
      ip address add ${PROVIDER}/32 dev ${port}`,
    );
    shellIn(
      this.lan,
      `echo 1 >/proc/sys/net/ipv4/ip_forward
      ip link set wan mtu ${mtu} txqueuelen 10000 up
      nft '${ROUTER_RULES}'`,
    );
    this.changeAddress();
  }

  /** Gives the router a new public address, and returns it. The router forgets all connections. */
  changeAddress(): string {
    const previous = this.publicIp;
    this.publicIp = `${HOMES}.${++Home.#addresses}`;
    if (previous) shellIn(this.#internet, `ip route delete ${previous}`);
    shellIn(this.#internet, `ip route add ${this.publicIp} dev ${this.#port}`);
    shellIn(
      this.lan,
      `ip -4 address flush dev wan
      ip address add ${this.publicIp} peer ${PROVIDER} dev wan
      ip route replace default via ${PROVIDER}
      conntrack --flush 2>/dev/null`,
    );
    return this.publicIp;
  }

  /** Makes the router forward one of its TCP ports to a host's sshd. */
  forwardSsh(port: number, ip: string): void {
    const rule = `iifname wan tcp dport ${port} dnat to ${ip}:22`;
    shellIn(
      this.lan,
      `nft 'add chain ip router ssh${port} { type nat hook prerouting priority -100; ${rule}; }'
      nft insert rule ip router forward ct status dnat accept`,
    );
  }

  /** Cuts the line: packets are lost in both directions, not refused. */
  cut(): void {
    const drop = `iifname ${this.#port} drop; oifname ${this.#port} drop`;
    const chain = `chain forward { type filter hook forward priority 0; ${drop}; }`;
    shellIn(this.#internet, `nft 'table ip cut_${this.#port} { ${chain}; }'`);
  }

  /** Ends a {@link cut}. */
  restore(): void {
    shellIn(this.#internet, `nft delete table ip cut_${this.#port}`);
  }

  /** Stops the process that delays the line's packets. */
  disconnect(): void {
    this.#delay?.stdin?.end();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.disconnect();
    await this.lan[Symbol.asyncDispose]();
  }

  async #startDelay(oneWayMs: number): Promise<void> {
    const [command, ...enter] = this.#internet.enter;
    const perl = ["perl", join(import.meta.dirname, "delay.pl"), `${oneWayMs}`, this.#port, "wan"];
    const delay = spawn(command, [...enter, ...perl], { stdio: ["pipe", "pipe", "inherit"] });
    this.#delay = delay;
    const [first] = await Promise.race([once(delay.stdout, "data"), once(delay, "exit")]);
    if (!Buffer.isBuffer(first)) throw new Error("cannot start the line's delay");
  }
}
