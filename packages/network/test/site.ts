import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { canCreateNetworks, type TestHost, TestNetwork } from "@flotilla/test-support";
import { contains } from "../src/addresses.js";
import { commandRunner } from "../src/host/commands.js";
import { generateWireguardKey, wireguardPublicKey } from "../src/host/wireguard.js";
import {
  type Backend,
  type ConnectOptions,
  type Container,
  HostNetwork,
  type HostState,
  type Pause,
  type Run,
  type Service,
  type Subnet,
} from "../src/index.js";

export const has = (program: string): boolean =>
  spawnSync("sh", ["-c", `command -v ${program}`]).status === 0;

export const canRun = canCreateNetworks() && ["nft", "conntrack", "perl"].every(has);
if (!canRun) console.warn("skipped: needs root, iproute2, nftables, conntrack and perl");

export const RANGE = "10.210.0.0/16";
export const STORE_PORT = 2379;

/** Answers each TCP connection's line, and each datagram, with `NAME CLIENT-ADDRESS`. */
const SERVER = `use IO::Socket::INET; use IO::Select; my ($name, @ports) = @ARGV; $| = 1;
my $all = IO::Select->new(map { (IO::Socket::INET->new(LocalPort => $_, Listen => 64, ReuseAddr => 1),
  IO::Socket::INET->new(LocalPort => $_, Proto => "udp")) } @ports);
print "\\n";
while (1) { for my $s ($all->can_read) {
  if ($s->socktype == SOCK_DGRAM) { $s->recv(my $data, 99); $s->send("$name " . $s->peerhost . "\\n") }
  elsif (!$s->connected) { $all->add($s->accept) }
  elsif (sysread $s, my $data, 99) { syswrite $s, "$name " . $s->peerhost . "\\n" }
  else { $all->remove($s); close $s }
} }`;

/** Sends a line for each line of its input, on one socket, and prints the answer, `refused` or `silence`. */
const CLIENT = `use IO::Socket::INET; use IO::Select; my ($proto, $to, $wait, $from) = @ARGV; $| = 1;
$SIG{PIPE} = "IGNORE";
my $s = IO::Socket::INET->new(Proto => $proto, PeerAddr => $to, Timeout => $wait, $from ? (LocalAddr => $from) : ());
if (!$s) { print $@ =~ /timeout/ ? "silence\\n" : "refused\\n"; exit }
while (<STDIN>) {
  syswrite $s, "?";
  if (!IO::Select->new($s)->can_read($wait)) { print "silence\\n" }
  else { my $data; print sysread($s, $data, 99) ? $data : "refused\\n" }
}`;

/** A place from which a test sends: a host or a container. */
export interface Place {
  readonly enter: readonly string[];
}

export interface AskOptions {
  readonly protocol?: "tcp" | "udp";
  /** Seconds. Tests that expect silence shorten it. */
  readonly wait?: number;
  /** The source address. */
  readonly from?: string;
}

const client = (to: string, { protocol = "tcp", wait = 30, from = "" }: AskOptions): string[] => [
  "perl",
  "-e",
  CLIENT,
  protocol,
  to,
  String(wait),
  from,
];

/** Returns `NAME CLIENT-ADDRESS` as the server at `ADDRESS:PORT` sees it, `refused` or `silence`. */
export async function ask(place: Place, to: string, options: AskOptions = {}): Promise<string> {
  return (await commandRunner(place.enter)(client(to, options), "\n")).trim();
}

/** A host with its own /run and processes. */
export interface Machine extends Place {
  readonly host: TestHost;
  readonly subnet: string;
  readonly key: string;
  readonly run: Run;
  network: HostNetwork;
}

/** Machines and a client in network namespaces, with the state that all machines share. */
export class Site implements AsyncDisposable {
  readonly machines: Machine[] = [];
  containers: Container[] = [];
  services: Service[] = [];
  pauses: Pause[] = [];
  subnets: Subnet[] = [];
  backend: Backend = "vxlan";
  client!: Machine;
  #network!: TestNetwork;
  readonly #holders: ChildProcess[] = [];
  readonly #applied = new Map<Machine, HostState>();

  static async create(machines: number): Promise<Site> {
    const site = new Site();
    site.#network = await TestNetwork.create();
    for (let i = 0; i < machines; i++) site.machines.push(await site.#boot(`n${i + 1}`, i));
    site.client = await site.#boot("client", machines);
    return site;
  }

  /** Adds a host that runs no containers. */
  addNeighbour(name: string): Promise<Machine> {
    return this.#boot(name, this.#holders.length);
  }

  stateOf(machine: Machine): HostState {
    const others = this.machines.filter((other) => other !== machine);
    return {
      range: RANGE,
      subnet: machine.subnet,
      endpoint: machine.host.ip,
      backend: this.backend,
      peers: others.map(({ subnet, host, key }) => ({
        subnet,
        endpoint: host.ip,
        wireguardKey: wireguardPublicKey(key),
      })),
      containers: [...this.containers],
      services: [...this.services],
      pauses: this.pauses,
      subnets: this.subnets,
      protectedPorts: [STORE_PORT],
      protectedEndpoints: others.map(({ host }) => ({ address: host.ip, port: STORE_PORT })),
    };
  }

  async apply(options?: { repair?: boolean }, machines = this.machines): Promise<void> {
    for (const machine of machines) {
      const [before, state] = [this.#applied.get(machine), this.stateOf(machine)];
      await machine.network.apply(state, options);
      if (before !== undefined) await machine.network.flushStaleFlows(before, state);
      this.#applied.set(machine, state);
    }
  }

  /** Connects a container that serves ports 80 and 81. It needs an {@link apply}. */
  async add(name: string, container: Container, options?: ConnectOptions): Promise<Place> {
    const machine = this.machines.find(({ subnet }) => contains(subnet, container.address))!;
    this.containers.push(container);
    const path = await machine.network.connect(container, options);
    const place = { enter: [...machine.enter, "nsenter", `--net=${path}`] };
    await this.serve(place, name, 80, 81);
    return place;
  }

  async serve(place: Place, name: string, ...ports: number[]): Promise<void> {
    await this.start(place, ["perl", "-e", SERVER, name, ...ports.map(String)]);
  }

  /** Starts a server, and waits for its first output. */
  async start(place: Place, command: readonly string[]): Promise<void> {
    await once(start(place, command).stdout!, "data");
  }

  /** Opens one connection or UDP flow. Each call of the result asks on it. */
  flow(place: Place, to: string, options: AskOptions = {}): () => Promise<string> {
    const child = start(place, client(to, options));
    return async () => {
      child.stdin!.write("\n");
      return String((await once(child.stdout!, "data"))[0]).trim();
    };
  }

  /** Every process of a machine ends with its process 1. */
  async [Symbol.asyncDispose](): Promise<void> {
    for (const holder of this.#holders) holder.stdin!.end();
    await Promise.all(this.#holders.map((holder) => once(holder, "exit")));
    await this.#network[Symbol.asyncDispose]();
  }

  async #boot(name: string, index: number): Promise<Machine> {
    const host = await this.#network.addHost(name);
    const init = "mount -t tmpfs run /run && echo && cat; exit";
    const holder = start(host, ["unshare", "--pid", "--fork", "--mount-proc", "sh", "-c", init]);
    this.#holders.push(holder);
    await once(holder.stdout!, "data");
    const spaces = `/proc/${holder.pid}/ns`;
    const enter = [...host.enter, `--mount=${spaces}/mnt`, `--pid=${spaces}/pid_for_children`];
    const run = commandRunner(enter);
    // A namespace inherits this from the computer that runs the test.
    await run(["sh", "-c", "echo 0 >/proc/sys/net/ipv4/ip_forward"]);
    const key = generateWireguardKey();
    const network = new HostNetwork({ id: "test", run, wireguardPrivateKey: key });
    return { host, enter, run, key, network, subnet: `10.210.${index}.0/24` };
  }
}

function start({ enter }: Place, command: readonly string[]): ChildProcess {
  return spawn(enter[0], [...enter.slice(1), ...command], { stdio: ["pipe", "pipe", "inherit"] });
}
