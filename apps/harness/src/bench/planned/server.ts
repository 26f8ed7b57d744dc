import { existsSync, mkdtempSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { TestHost, TestNetwork } from "@flotilla/test-support";
import { ownPaths, SystemdHost } from "../../cluster/systemd-host.js";
import { moveAway } from "../docker/distance.js";
import PREPARE from "./prepare-server.sh?raw";

/** Options of a {@link Server}. */
export interface ServerOptions {
  readonly network: TestNetwork;
  /** The parent of its files. */
  readonly directory: string;
  /** The root of a built checkout. */
  readonly release: string;
  /** A directory that it sees, besides the release. */
  readonly programs: string;
  /** Its distance from all other hosts, if it is distant. */
  readonly roundTripMs: number | undefined;
}

/** A machine whose flotillad is a service of real systemd. */
export class Server implements AsyncDisposable {
  readonly host: TestHost;
  readonly #options: ServerOptions;
  readonly #directory: string;
  #system: SystemdHost | undefined;
  #distantLink: Disposable | undefined;

  constructor(host: TestHost, options: ServerOptions) {
    this.host = host;
    this.#options = options;
    this.#directory = mkdtempSync(join(options.directory, `${host.name}-`));
  }

  /** Boots for the first time, and runs `flotillad init` or `join`. Returns its output. */
  async install(registryCertificate: string, args: readonly string[]): Promise<string> {
    const system = await this.#boot();
    await system.sh(PREPARE, readFileSync(registryCertificate, "utf8"));
    return this.run("flotillad", ...args);
  }

  /** Runs a program of the release. */
  run(program: "flotilla" | "flotillad", ...args: string[]): Promise<string> {
    return this.#system!.sh('exec node "$@"', join(this.#options.release, "bin", program), ...args);
  }

  /** Shuts down in order, and boots with nothing but its files. */
  async reboot(): Promise<void> {
    await this.#system!.shutDown();
    await this[Symbol.asyncDispose]();
    await this.host.reset();
    await this.#boot();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#system?.[Symbol.asyncDispose]();
    this.#system = undefined;
    this.#distantLink?.[Symbol.dispose]();
    this.#distantLink = undefined;
  }

  async #boot(): Promise<SystemdHost> {
    const { network, release, programs, roundTripMs } = this.#options;
    if (roundTripMs !== undefined) {
      this.#distantLink = await moveAway(this.host, network, roundTripMs);
    }
    const binds = [...new Set([...ownPaths(), ...checkoutAbove(release), release, programs])];
    const options = { containers: true, binds, server: this.host };
    this.#system = await SystemdHost.boot(this.#directory, options);
    await this.#system.sh("mount --make-rshared / && systemctl start multi-user.target");
    return this.#system;
  }
}

/** Returns the checkout that contains a release, if any. The release uses its installed packages. */
function checkoutAbove(release: string): string[] {
  const parent = dirname(release);
  if (parent === release) return [];
  return existsSync(join(parent, "node_modules")) ? [parent] : checkoutAbove(parent);
}
