import { mkdtempSync, realpathSync } from "node:fs";
import { join } from "node:path";
import type { TestHost } from "@flotilla/test-support";
import { SystemdHost } from "../../src/cluster/systemd-host.js";
import { DEBIAN, PREPARE } from "../ssh-setup/rented-server.js";

/** A bare Debian 13 with systemd, sshd and apt on a host of any network. Its files outlast a reboot. */
export class DebianServer implements AsyncDisposable {
  readonly host: TestHost;
  readonly #directory: string;
  readonly #binds: readonly string[];
  #system: SystemdHost | undefined;

  private constructor(host: TestHost, directory: string, binds: readonly string[]) {
    this.host = host;
    this.#directory = directory;
    this.#binds = binds;
  }

  /** `root` and `deploy` can log in with the key. `binds` are directories that it can read. */
  static async create(
    host: TestHost,
    root: string,
    publicKey: string,
    binds: readonly string[] = [],
  ): Promise<DebianServer> {
    const repository = realpathSync(join(DEBIAN[13], "apt"));
    const directory = mkdtempSync(join(root, `${host.name}-`));
    const server = new DebianServer(host, directory, [repository, ...binds]);
    try {
      await server.#boot();
      await server.sh(PREPARE, host.name, publicKey, repository);
      return server;
    } catch (error) {
      await server[Symbol.asyncDispose]();
      throw error;
    }
  }

  get ip(): string {
    return this.host.ip;
  }

  /** The present boot. */
  get system(): SystemdHost {
    if (this.#system === undefined) throw new Error(`${this.host.name} is powered off`);
    return this.#system;
  }

  /** Runs a shell script as root. It must succeed. */
  sh(script: string, ...args: string[]): Promise<string> {
    return this.system.sh(script, ...args);
  }

  /** Shuts down in order. Its interfaces, routes and firewall rules are lost. */
  async powerOff(): Promise<void> {
    await this.system.shutDown();
    await this[Symbol.asyncDispose]();
    await this.host.reset();
    await this.host.disconnect();
  }

  /** Boots, without waiting for its services. */
  async powerOn(): Promise<void> {
    await this.host.reconnect();
    await this.#boot();
    await this.sh("systemctl start --no-block multi-user.target");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#system?.[Symbol.asyncDispose]();
    this.#system = undefined;
  }

  async #boot(): Promise<void> {
    const image = realpathSync(join(DEBIAN[13], "root"));
    const options = { containers: true, image, binds: this.#binds, server: this.host };
    this.#system = await SystemdHost.boot(this.#directory, options);
  }
}
