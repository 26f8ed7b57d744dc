import { execFileSync } from "node:child_process";
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PATIENCE, type TestNetwork, waitFor } from "@flotilla/test-support";
import { expect } from "vitest";
import { buildTestArchive } from "../../../../scripts/package/archives.mjs";
import { type RunResult, run } from "../run.js";
import { canRentServers } from "../ssh-setup/rented-server.js";
import { DebianServer } from "./debian-server.js";
import { Internet } from "./internet.js";

export const canRunServers = canRentServers && !process.config.variables["node_shared"];
if (!canRunServers) {
  console.warn("skipped: needs scripts/unpack-debian-server.sh and a Node without libnode");
}

/** The options of a wait for a reboot or an update. */
export const LONG = { timeoutMs: 240_000 * PATIENCE, intervalMs: 1_000 };

const BUSYBOX_IMAGE = `FROM scratch
COPY busybox /bin/busybox
RUN ["/bin/busybox", "--install", "-s", "/bin"]
`;

/** A user's shell on a server, as root. */
export class Shell {
  readonly server: DebianServer;

  constructor(server: DebianServer) {
    this.server = server;
  }

  flotilla(...args: string[]): Promise<RunResult> {
    const environment = ["env", "-i", "HOME=/root", "PATH=/usr/local/bin:/usr/sbin:/usr/bin"];
    const enter = ["-t", this.server.system.pid, "-a", "--wdns=/root", ...environment];
    return run("nsenter", [...enter, "flotilla", ...args], { timeoutMs: 400_000 * PATIENCE });
  }

  /** Runs a `flotilla` command that must succeed, and returns its output. */
  async ok(...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await this.flotilla(...args);
    expect(code, `flotilla ${args.join(" ")}\n${stdout}${stderr}`).toBe(0);
    return stdout;
  }

  async json(...args: string[]) {
    return JSON.parse(await this.ok(...args, "-o", "json"));
  }

  /** Writes a file in root's home. */
  async write(path: string, text: string): Promise<void> {
    await this.server.sh('cd; mkdir -p "$(dirname "$1")"; printf %s "$2" >"$1"', path, text);
  }

  /** Waits until exactly these machines are up. */
  async seesUp(...names: string[]): Promise<void> {
    const areUp = async () => {
      const up = (await this.json("machine", "ls")).filter(({ state }) => state === "up");
      expect(up.map(({ name }) => name).sort()).toEqual(names.toSorted());
      return true;
    };
    await waitFor(`${names.join(", ")} to be up`, areUp, LONG);
  }
}

/** Debian servers on an {@link Internet}. All accept one SSH key, and see the folder `shared`. */
export class Servers implements AsyncDisposable {
  readonly root = mkdtempSync(join(tmpdir(), "flotilla-nat-"));
  readonly shared = join(this.root, "shared");
  readonly key = join(this.shared, "key");
  readonly internet: Internet;
  /** Flotilla's archive, with Node. */
  archive = "";
  readonly #all: DebianServer[] = [];

  private constructor(internet: Internet) {
    this.internet = internet;
  }

  static async create(): Promise<Servers> {
    const servers = new Servers(await Internet.create());
    mkdirSync(servers.shared);
    execFileSync("ssh-keygen", ["-q", "-t", "ed25519", "-N", "", "-f", servers.key]);
    copyFileSync("/bin/busybox", join(servers.shared, "busybox"));
    servers.archive = await buildTestArchive(servers.shared);
    return servers;
  }

  /** Adds a bare server. By default it has a public address. */
  async add(name: string, network: TestNetwork = this.internet.network): Promise<DebianServer> {
    const publicKey = readFileSync(`${this.key}.pub`, "utf8");
    const host = await network.addHost(name);
    const server = await DebianServer.create(host, this.root, publicKey, [this.shared]);
    this.#all.push(server);
    return server;
  }

  /** Gives a server's root the command and the SSH key, as on a user's own computer. */
  async openShell(server: DebianServer): Promise<Shell> {
    await server.sh(
      `apt-get update -qq; apt-get install -qqy --no-install-recommends libatomic1
      tar -xzf "$1" -C /usr/local --strip-components=1
      install -D -m 600 "$2" ~/.ssh/id_ed25519`,
      this.archive,
      this.key,
    );
    return new Shell(server);
  }

  /** Builds the image localhost/busybox:1. */
  async buildBusybox(shell: Shell): Promise<void> {
    await shell.write("busybox/Dockerfile", BUSYBOX_IMAGE);
    await shell.server.sh('cp "$1/busybox" ~/busybox', this.shared);
    await shell.ok("image", "build", "-t", "localhost/busybox:1", "busybox");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#all.map((server) => server[Symbol.asyncDispose]()));
    await this.internet[Symbol.asyncDispose]();
    if (process.env["KEEP"]) console.log(`kept ${this.root}`);
    else rmSync(this.root, { recursive: true, force: true });
  }
}

/** Installs ufw, and lets it admit only SSH. */
export async function enableUfw(server: DebianServer): Promise<void> {
  await server.sh(`apt-get update -qq; apt-get install -qqy --no-install-recommends ufw
    ufw allow 22/tcp; ufw --force enable`);
}

/** Returns the ports that ufw admits over IPv4. */
export async function openPorts(server: DebianServer): Promise<string[]> {
  return (await server.sh("ufw status")).match(/^\S+(?= +ALLOW)/gm).sort();
}
