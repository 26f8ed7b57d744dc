import { existsSync, mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { type Client, createClient } from "@flotilla/client";
import { type TestHost, waitFor } from "@flotilla/test-support";
import { Boot, childOf, removeCgroups } from "../cluster/boot.js";
import { FLOTILLAD } from "../cluster/executables.js";
import { RealProcess } from "../process/real-process.js";
import { VolumeDisk } from "./volume-disk.js";

/** A machine with its own network, processes and mounts, so that it changes nothing on the host. */
export class IsolatedMachine {
  readonly name: string;
  readonly socket: string;
  readonly api: Client;
  readonly #data: string;
  readonly #disk: VolumeDisk;
  #host: TestHost | undefined;
  #boot: Boot | undefined;
  #daemon: RealProcess | undefined;

  constructor(directory: string, name: string) {
    this.name = name;
    this.#data = join(directory, name);
    this.#disk = new VolumeDisk(`${this.#data}-volumes.img`, join(this.#data, "volumes"));
    this.socket = `unix://${this.#data}/api.sock`;
    this.api = createClient({ endpoints: [this.socket] });
  }

  get id(): string {
    return readFileSync(join(this.#data, "machine-id"), "utf8").trim();
  }

  /** The host's process ID of its flotillad. */
  get pid(): number | undefined {
    return this.#daemon && childOf(this.#daemon.pid);
  }

  /** Boots and starts flotillad. `setUp` is `init` or `join TOKEN` at the first start. */
  async powerOn(host: TestHost, setUp: readonly string[] = []): Promise<void> {
    if (this.#host !== undefined) await host.reset();
    this.#host = host;
    this.#boot = await Boot.start(host, `${this.#data}-var`);
    if (setUp.length > 0) await this.#disk.create();
    await this.#disk.mount(this.#boot);
    const [command = "", ...enter] = this.#boot.enter;
    // The machine has no route to the host's resolver, and Caddy is not needed.
    const services = ["--dns-forward=127.0.0.1:5300", "--ingress=false"];
    // The tunnel never leaves this computer, which so needs no WireGuard.
    const first = [...setUp, "--foreground", ...services, "--network-backend=vxlan"];
    const args = [...(setUp.length > 0 ? first : []), `--data-dir=${this.#data}`];
    mkdirSync(`${this.#data}-config`, { recursive: true });
    this.#daemon = new RealProcess({
      command,
      args: [...enter, process.execPath, FLOTILLAD, ...args],
      // Keeps the context that `init` creates out of the user's own configuration.
      env: { XDG_CONFIG_HOME: `${this.#data}-config` },
      log: `${this.#data}.log`,
    });
  }

  /** Waits until flotillad is up. Rejects if it exits. */
  async ready(): Promise<void> {
    const isUp = async (): Promise<boolean> => (await this.api.health()).status === "ok";
    await waitFor(`${this.name} to be up`, async () => !this.#daemon?.running || (await isUp()));
    if (!this.#daemon?.running) throw new Error(`flotillad exited on ${this.name}`);
  }

  /** Kills all of its processes. */
  async powerOff(): Promise<void> {
    // After Ctrl-C the namespaces are gone already.
    await this.#host?.disconnect().catch(() => undefined);
    await this.#boot?.end();
    await this.#daemon?.exited;
    if (existsSync(join(this.#data, "machine-id"))) await removeCgroups(this.id);
  }
}
