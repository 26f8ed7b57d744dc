import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PATIENCE, TestDocker, type TestHost } from "@flotilla/test-support";
import { expect } from "vitest";
import { FLOTILLA, type RealProcess } from "../../src/index.js";
import {
  type NetworkCluster,
  type NetworkMachine,
  startNetworkCluster,
} from "../network/cluster.js";
import { serveImages } from "./images.js";

/** One machine that runs Compose files, and can pull the applications' images. */
export interface Engine extends AsyncDisposable {
  readonly host: TestHost;
  /** A temporary directory that the machine and the test both see. */
  readonly root: string;
  /** Prefix this to a command to run it on the machine, with its mounts. */
  readonly enter: readonly string[];
  /** The command line of `docker` or `flotilla` on the machine. */
  readonly cli: readonly string[];
}

export async function startDocker(): Promise<Engine> {
  const docker = await TestDocker.start();
  const root = mkdtempSync(join(tmpdir(), "flotilla-applications-"));
  let registry: RealProcess | undefined;
  const dispose = async () => {
    await registry?.kill();
    await docker[Symbol.asyncDispose]();
    rmSync(root, { recursive: true, force: true });
  };
  try {
    registry = await serveImages(docker.host, root);
  } catch (error) {
    await dispose();
    throw error;
  }
  const cli = [join(root, "docker")];
  writeFileSync(cli[0], docker.script, { mode: 0o755 });
  return { host: docker.host, root, enter: docker.enter, cli, [Symbol.asyncDispose]: dispose };
}

/** A cluster of one machine, on which its administrator works. */
export class FlotillaEngine implements Engine {
  readonly #cluster: NetworkCluster;
  #machine: NetworkMachine;
  #registry: RealProcess | undefined;

  private constructor(cluster: NetworkCluster) {
    this.#cluster = cluster;
    this.#machine = cluster.machines[0];
  }

  /** `bin` is a directory with the `flotillad` to run. */
  static async start(options: { bin?: string; ingress?: boolean } = {}): Promise<FlotillaEngine> {
    const { bin, ingress = false } = options;
    const flags = [`--machine-ttl=${10 * PATIENCE}`, `--ingress=${ingress}`];
    const cluster = await startNetworkCluster({ machines: 1, flags, bin, prepare: mountSystem });
    const engine = new FlotillaEngine(cluster);
    try {
      engine.#registry = await serveImages(engine.host, engine.root);
      return engine;
    } catch (error) {
      await engine[Symbol.asyncDispose]();
      throw error;
    }
  }

  get host(): TestHost {
    return this.#machine.host;
  }

  get root(): string {
    return this.#cluster.root;
  }

  get enter(): readonly string[] {
    return this.#machine.enter;
  }

  get cli(): readonly string[] {
    const { data, env } = this.#machine;
    const variables = [
      `FLOTILLA_ENDPOINT=unix://${data}/api.sock`,
      `XDG_CONFIG_HOME=${env["XDG_CONFIG_HOME"]}`,
    ];
    return [...this.enter, "env", ...variables, process.execPath, FLOTILLA];
  }

  /** Cuts the power and boots again. `mount` runs before flotillad starts. */
  async reboot(mount: () => Promise<void> | undefined): Promise<void> {
    await this.#registry?.kill();
    await this.#machine.powerOff();
    await this.host.reset();
    await this.#machine.boot();
    await mountSystem(this.#machine);
    await mount();
    this.#registry = await serveImages(this.host, this.root);
    this.#machine.start();
    await this.#machine.printed(/node is up/);
  }

  /** Cuts the power, and deletes the machine's data directory. */
  async loseServer(): Promise<void> {
    await this.#registry?.kill();
    await this.#machine.powerOff();
    rmSync(this.#machine.data, { recursive: true });
  }

  /** Restores the cluster on a machine with another name and address. Returns what that has printed. */
  async restoreServer(repository: readonly string[]): Promise<string> {
    this.#machine = await this.#cluster.addMachine("fresh", ["--ingress=false"]);
    await mountSystem(this.#machine);
    this.#registry = await serveImages(this.host, this.root);
    await this.#machine.init("--restore-from", ...repository);
    return this.#machine.daemon.output();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#registry?.kill();
    await this.#cluster[Symbol.asyncDispose]();
  }
}

/** Makes a machine's mounts shared, as systemd does. */
async function mountSystem(machine: NetworkMachine): Promise<void> {
  expect(await machine.exec("mount", "--make-rshared", "/")).toMatchObject({ code: 0 });
}
