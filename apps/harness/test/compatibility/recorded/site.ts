// Machines whose names, addresses and paths are the same in every run, so that their stored data can be moved.
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { type Client, createClient } from "@flotilla/client";
import { PATIENCE, type TestHost, TestNetwork, waitFor } from "@flotilla/test-support";
import { expect } from "vitest";
import { Boot, childOf, removeCgroups } from "../../../src/cluster/boot.js";
import { fetchOverSocket } from "../../../src/cluster/fetch-over-socket.js";
import { RealProcess } from "../../../src/index.js";
import { type RunResult, run } from "../../run.js";
import { cheapTree } from "../../updates/support.js";

/** The data directory, as a machine sees it. */
export const DATA = "/var/lib/flotilla";
const MOUNTS = 'mount --bind "$1" /var/lib; mount --bind "$2" /srv; mount --bind "$3" /mnt';
/** The names of uploads depend on the build of zlib, so the command runs on the tests' Node. */
const PRELUDE = `flotilla() { "${process.execPath}" /mnt/lib/flotilla/bin/flotilla "$@"; }
exec </dev/null; cd /srv`;

/** The flags of `init` and `join`. The resolver and the tunnels stay inside the machine's network. */
export const FLAGS = [
  "--machine-ttl=20",
  "--dns-forward=127.0.0.1:5300",
  "--network-backend=vxlan",
  // So every test opens a fixture after this expiry, as it would ten years later.
  "--certificate-lifetime=10min",
];

/** A host with Flotilla installed in /mnt. It shares /srv with the others, and has a /var/lib of its own. */
export class FixedMachine {
  /** The data directory, as the test reaches it. */
  readonly data: string;
  readonly api: Client;
  readonly host: TestHost;
  daemon: RealProcess | undefined;
  readonly #boot: Boot;
  readonly #log: string;
  readonly #env: Record<string, string>;

  constructor(site: FixedSite, host: TestHost, boot: Boot) {
    this.host = host;
    this.data = join(site.stored, host.name, "flotilla");
    this.api = createClient({ endpoints: [`unix://${this.data}/api.sock`] });
    this.#boot = boot;
    this.#log = join(site.root, `${host.name}.log`);
    const HOME = `/srv/homes/${host.name}`;
    this.#env = { HOME, XDG_CONFIG_HOME: `${HOME}/.config`, PATH: `/mnt/bin:${process.env.PATH}` };
  }

  /** Runs a shell script in /srv. */
  run(script: string): Promise<RunResult> {
    const [command, ...enter] = this.#boot.enter;
    const options = { env: this.#env, timeoutMs: 300_000 * PATIENCE };
    return run(command, [...enter, "sh", "-ec", `${PRELUDE}; ${script}`], options);
  }

  /** Like {@link run}, but the script must succeed. Returns its output. */
  async ok(script: string): Promise<string> {
    const { code, stdout, stderr } = await this.run(script);
    expect(code, `${script}\n${stdout}${stderr}`).toBe(0);
    return stdout;
  }

  /** Sends a request to the API, as root. With a body, it is a POST. */
  fetch(path: string, body?: object, method = body ? "POST" : "GET"): Promise<Response> {
    const headers = { "content-type": "application/json" };
    const request = { method, headers, body: JSON.stringify(body) };
    return fetchOverSocket(join(this.data, "api.sock"), path, request);
  }

  /** Runs `flotillad` with these arguments, and waits until it prints `ready`. */
  async launch(args: readonly string[], ready: RegExp, program = "flotillad"): Promise<void> {
    const [command, ...enter] = this.#boot.enter;
    const all = [...enter, program, ...args, `--data-dir=${DATA}`];
    const daemon = new RealProcess({ command, args: all, log: this.#log, env: this.#env });
    this.daemon = daemon;
    const hasEnded = () => !daemon.running || ready.test(daemon.output());
    await waitFor(`${this.host.name} to print ${ready}`, hasEnded, { timeoutMs: 300_000 });
    expect(daemon.output()).toMatch(ready);
  }

  /** Starts the daemon as an init system would: through the launcher, if the machine has update slots. */
  start(...args: string[]): Promise<void> {
    const hasSlots = existsSync(join(this.data, "update/launcher"));
    return this.launch(args, /node is up/, hasSlots ? `${DATA}/update/launcher` : "flotillad");
  }

  /** Stops a daemon that runs without a launcher. */
  async stop(): Promise<void> {
    process.kill(childOf(this.daemon.pid), "SIGTERM");
    await this.daemon.exited;
    rmSync(this.#log);
  }

  /** Kills all processes. */
  async powerOff(): Promise<void> {
    await this.#boot.end();
    await this.daemon?.exited;
    const idFile = join(this.data, "machine-id");
    if (existsSync(idFile)) await removeCgroups(readFileSync(idFile, "utf8").trim());
    const loops = ["--noheadings", "--associated", join(this.data, "volumes/.pool.img")];
    await waitFor("the pool's release", async () => (await run("losetup", loops)).stdout === "");
  }
}

/** Hosts on a private bridge. The first has the address 10.77.0.1, and so on. */
export class FixedSite implements AsyncDisposable {
  readonly root = mkdtempSync(join(tmpdir(), "flotilla-e2e-"));
  /** All that outlasts a boot: `shared` is /srv, and a folder with a host's name is its /var/lib. */
  readonly stored = join(this.root, "stored");
  readonly shared = join(this.stored, "shared");
  readonly #machines: FixedMachine[] = [];
  readonly #network = TestNetwork.create();
  readonly #checkout: string;
  readonly #node: string;

  /** `checkout` is the root of the build that is installed on each host, with the program `node`. */
  constructor(checkout: string, node = process.execPath) {
    this.#node = node;
    this.#checkout = checkout;
    mkdirSync(this.shared, { recursive: true });
  }

  /** Boots a host, without starting a daemon. */
  async boot(name: string): Promise<FixedMachine> {
    const host = await (await this.#network).addHost(name);
    const boot = await Boot.start(host, join(this.root, `${name}-var`));
    const machine = new FixedMachine(this, host, boot);
    this.#machines.push(machine);

    const own = dirname(machine.data);
    mkdirSync(own, { recursive: true });
    const [command, ...enter] = boot.enter;
    const sources = [own, this.shared, cheapTree(this.root, "", this.#checkout, this.#node)];
    const { code, stderr } = await run(command, [...enter, "sh", "-ec", MOUNTS, "sh", ...sources]);
    expect(code, stderr).toBe(0);
    return machine;
  }

  async powerOff(): Promise<void> {
    await Promise.all(this.#machines.map((machine) => machine.powerOff()));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.powerOff();
    await (await this.#network)[Symbol.asyncDispose]();
    if (process.env["KEEP"]) console.log(`kept ${this.root}`);
    else rmSync(this.root, { recursive: true, force: true, maxRetries: 10 });
  }
}
