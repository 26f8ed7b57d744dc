import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { buffer, text } from "node:stream/consumers";
import { DOCKER_ROOT, TestEngine } from "./engines.js";
import { canCreateNetworks, type TestHost, TestNetwork } from "./namespaces.js";

/** Returns the reason why {@link TestDocker} cannot start here, or undefined if it can. */
export function dockerUnavailable(): string | undefined {
  if (!canCreateNetworks()) return "Docker needs root and network namespaces";
  if (existsSync(`${DOCKER_ROOT}/usr/sbin/dockerd`)) return undefined;
  return `${DOCKER_ROOT} has no dockerd; run scripts/unpack-docker.sh, or set DOCKER_ROOT`;
}

/** Options of one `docker` command. */
export interface DockerOptions {
  readonly cwd?: string | undefined;
  /** The command inherits no variables from the test. */
  readonly env?: Readonly<Record<string, string>> | undefined;
  readonly input?: string | Uint8Array | undefined;
}

/** The result of a `docker` command. */
export interface DockerResult {
  readonly status: number | null;
  readonly stdout: Buffer;
  readonly stderr: string;
}

/**
 * A Docker daemon with BuildKit and Compose, on a host without an uplink. It starts without images.
 * It sees the caller's files, except those below /usr, /opt and /var/lib.
 */
export class TestDocker implements AsyncDisposable {
  /** Published ports listen here. */
  readonly host: TestHost;
  readonly #network: TestNetwork;
  readonly #engine: TestEngine;

  private constructor(network: TestNetwork, host: TestHost, engine: TestEngine) {
    this.#network = network;
    this.host = host;
    this.#engine = engine;
  }

  static async start(): Promise<TestDocker> {
    const network = await TestNetwork.create();
    try {
      const host = await network.addHost("docker");
      return new TestDocker(network, host, await TestEngine.start("dockerd", host));
    } catch (error) {
      await network[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** Prefix this to a command to run it with the daemon's network and mounts. */
  get enter(): readonly string[] {
    return this.#engine.enter;
  }

  /** The text of a shell script that acts as `docker`, with its caller's directory and variables. */
  get script(): string {
    const { enter, environment, socket } = this.#engine;
    const quoted = (words: readonly string[]): string => words.map((word) => `'${word}'`).join(" ");
    const variables = Object.entries({ ...environment, DOCKER_HOST: `unix://${socket}` });
    const env = quoted(variables.map((pair) => pair.join("=")));
    return `#!/bin/sh\nexec ${quoted(enter)} --wdns="$PWD" env ${env} docker "$@"\n`;
  }

  /** Kills the daemon and its containers, and starts the daemon again. */
  reboot(): Promise<void> {
    return this.#engine.reboot();
  }

  /** Runs `docker` with these arguments, whatever its exit status. */
  async attempt(args: readonly string[], options: DockerOptions = {}): Promise<DockerResult> {
    const { enter, environment, socket } = this.#engine;
    const [command = "", ...prefix] = enter;
    const child = spawn(command, [...prefix, `--wdns=${options.cwd ?? "/"}`, "docker", ...args], {
      env: { ...environment, DOCKER_HOST: `unix://${socket}`, ...options.env },
    });
    child.stdin.on("error", () => {}).end(options.input);
    const [stdout, stderr, [status]] = await Promise.all([
      buffer(child.stdout),
      text(child.stderr),
      once(child, "close"),
    ]);
    return { status, stdout, stderr };
  }

  /** Runs `docker` and returns its standard output. Rejects if it fails. */
  async run(args: readonly string[], options: DockerOptions = {}): Promise<string> {
    const { status, stdout, stderr } = await this.attempt(args, options);
    if (status === 0) return stdout.toString();
    throw new Error(`docker ${args.join(" ")} exited with status ${status}: ${stderr}`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#engine[Symbol.asyncDispose]();
    await this.#network[Symbol.asyncDispose]();
  }
}
