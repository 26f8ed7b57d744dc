import { execFileSync } from "node:child_process";
import { chmodSync, cpSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { TestNetwork, waitFor } from "@flotilla/test-support";
import { Machine } from "../bench/docker/machine.js";
import { DOCKER, type Side } from "../bench/docker/sides.js";
import { REPOSITORY } from "../cluster/executables.js";
import { IMAGE, TAKEN_PORT } from "./history/compose-file.js";
import { containerOf, type Engine, type History } from "./history/history.js";
import { stepScript } from "./history/script.js";
import { CLIENT_IPV6, MACHINE_IPV6 } from "./observe/addresses.js";
import { runningOn } from "./observe/processes.js";
import { inspectAll } from "./observe/socket.js";

const IMAGE_SOURCE = join(REPOSITORY, "apps/harness/src/comparison/image");

/** The result of a step's commands. */
export interface Outcome {
  readonly status: "success" | "failure";
  readonly output: string;
}

/** A machine with Docker, Flotilla or both, on its own network without an uplink. */
export class Server implements AsyncDisposable {
  readonly network: TestNetwork;
  readonly machine: Machine;
  readonly #side: Side;
  #engine: Engine;

  private constructor(side: Side, network: TestNetwork, machine: Machine) {
    this.#side = side;
    this.#engine = side === DOCKER || side.hasDocker ? "Docker" : "Flotilla";
    this.network = network;
    this.machine = machine;
  }

  /** Boots a machine, starts its daemon, and builds the images. */
  static async start(side: Side): Promise<Server> {
    const directory = mkdtempSync(join(tmpdir(), "flotilla-comparison-"));
    chmodSync(directory, 0o755);
    const network = await TestNetwork.create();
    const machine = await Machine.boot(await network.addHost("server"), directory);
    const server = new Server(side, network, machine);
    try {
      server.#prepareClient();
      await server.#prepareBoot();
      await side.start([machine]);
      await server.#buildImages();
      return server;
    } catch (error) {
      await server[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** The engine that has the projects now. */
  get engine(): Engine {
    return this.#engine;
  }

  /** The path of that engine's Docker socket. */
  get socket(): string {
    if (this.#engine === "Docker") return this.machine.pathOf("/run/docker.sock");
    return join(this.machine.directory, "data/docker.sock");
  }

  /** Runs shell commands, in which `docker` is the present engine's CLI, until one fails. */
  async attempt(script: string): Promise<Outcome> {
    const cli = this.#side.cli.map((word) => `'${word}'`).join(" ");
    const lines = ["exec 2>&1", `flotilla() { ${cli} "$@"; }`];
    if (this.#engine === "Flotilla") lines.push('docker() { flotilla docker "$@"; }');
    const program = [...lines, script].join("\n");
    try {
      const output = await this.machine.run(["sh", "-ec", program], this.machine.directory);
      return { status: "success", output };
    } catch (error) {
      const { code, stdout } = error as { code: unknown; stdout: string };
      // A command that hangs has no exit code, and must not pass for one that fails.
      if (typeof code !== "number") throw error;
      return { status: "failure", output: stdout };
    }
  }

  /** Runs shell commands that must succeed. */
  async run(script: string): Promise<void> {
    const { status, output } = await this.attempt(script);
    if (status === "failure")
      throw new Error(`${this.#engine} failed to run:\n${script}\n${output}`);
  }

  /** Carries out the step with this index. */
  async perform(history: History, index: number): Promise<Outcome> {
    const step = history.steps[index]!;
    if (step.kind === "move") return this.#move(step.to, stepScript(history, index));
    if (step.kind === "reboot") await this.#reboot(step.isPowerCut);
    else if (step.kind === "exit") await this.#end(containerOf(step), step.signal);
    else return this.attempt(stepScript(history, index));
    return { status: "success", output: "" };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.machine[Symbol.asyncDispose]();
    await this.network[Symbol.asyncDispose]();
    rmSync(this.machine.directory, { recursive: true, force: true, maxRetries: 10 });
  }

  /** Without a second engine, the projects stay where they are. */
  async #move(destination: Engine, script: string): Promise<Outcome> {
    if (!this.#side.hasDocker) return { status: "success", output: "" };
    const outcome = await this.attempt(script);
    this.#engine = destination;
    return outcome;
  }

  async #end(container: string, signal: string): Promise<void> {
    const main = runningOn(this.machine).find(({ name }) => name === container);
    if (main === undefined) throw new Error(`cannot signal ${container}: it does not run`);
    await this.run(`kill -${signal} ${main.pid}`);
    await waitFor(`${container} to exit`, () =>
      runningOn(this.machine).every(({ pid }) => pid !== main.pid),
    );
  }

  async #reboot(isPowerCut: boolean): Promise<void> {
    if (!isPowerCut) await this.machine.stopDaemon();
    await this.machine.reboot();
    await this.#prepareBoot();
    await this.#side.resume(this.machine);
    await waitFor(`${this.#engine}'s socket`, () => inspectAll(this.socket), {
      intervalMs: 250,
    });
  }

  #prepareClient(): void {
    const [command = "", ...enter] = this.network.enter;
    const run = (line: string): Buffer => execFileSync(command, [...enter, "sh", "-c", line]);
    run(`ip address add ${CLIENT_IPV6}/64 dev br0 nodad`);
    // No name server listens here. Without a rate limit, each lookup learns that at once.
    run("echo 0 >/proc/sys/net/ipv4/icmp_ratemask");
  }

  async #prepareBoot(): Promise<void> {
    await this.run(`ip address add ${MACHINE_IPV6}/64 dev eth0 nodad`);
    await this.run(`mkdir -p empty && busybox httpd -p 0.0.0.0:${TAKEN_PORT} -h empty`);
  }

  async #buildImages(): Promise<void> {
    const context = join(this.machine.directory, "image");
    cpSync(IMAGE_SOURCE, context, { recursive: true });
    cpSync("/bin/busybox", join(context, "busybox"));
    for (const release of [1, 2]) {
      await this.run(`docker build --build-arg RELEASE=${release} -t ${IMAGE}:${release} image`);
    }
    // An update under Flotilla would pull an image that no container has used before the move.
    if (this.#side.hasDocker) {
      await this.run(
        `docker save -o images.tar ${IMAGE}:1 ${IMAGE}:2; flotilla image load images.tar`,
      );
    }
  }
}
