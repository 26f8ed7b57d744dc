import { execFile } from "node:child_process";
import { mkdirSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import type { TestHost } from "@flotilla/test-support";
import { Boot } from "../../cluster/boot.js";
import { RealProcess } from "../../process/real-process.js";

/** The command of the containers that are counted. */
export const SLEEPER: readonly string[] = ["sleep", "7777"];
const COMMAND_MS = 600_000;

/** A host with its own processes, mounts and home directory. */
export class Machine {
  readonly host: TestHost;
  readonly directory: string;
  readonly environment: Record<string, string>;
  readonly #boot: Boot;
  /** The processes that hold the machine's namespaces. */
  readonly #holders: readonly string[];

  private constructor(host: TestHost, boot: Boot, directory: string) {
    this.host = host;
    this.directory = directory;
    this.environment = { PATH: "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", HOME: directory };
    this.#boot = boot;
    this.#holders = this.#pids();
  }

  static async boot(host: TestHost, directory: string): Promise<Machine> {
    mkdirSync(directory, { recursive: true });
    return new Machine(host, await Boot.start(host, join(directory, "var")), directory);
  }

  /** Runs a command and returns its output. Rejects if it fails. */
  async run(argv: readonly string[], cwd = "/"): Promise<string> {
    const [command = "", ...enter] = this.#boot.enter;
    const options = { env: this.environment, timeout: COMMAND_MS };
    const running = promisify(execFile)(command, [...enter, `--wdns=${cwd}`, ...argv], options);
    running.child.stdin?.end();
    return (await running).stdout;
  }

  /** Starts a daemon, which runs until the machine is powered off. */
  start(argv: readonly string[]): RealProcess {
    const [command = "", ...enter] = this.#boot.enter;
    const variables = Object.entries(this.environment).map((pair) => pair.join("="));
    const args = [...enter, "env", "-i", ...variables, ...argv];
    return new RealProcess({ command, args, log: join(this.directory, "daemon.log") });
  }

  /** Counts the containers that run {@link SLEEPER}. */
  sleepers(): number {
    return this.#pids().filter((pid) => this.#isSleeper(pid)).length;
  }

  /** Returns the proportional set size of all processes but the sleepers, in MiB. */
  megabytes(): number {
    const kilobytes = this.#pids()
      .filter((pid) => !this.#holders.includes(pid) && !this.#isSleeper(pid))
      .map((pid) => Number(/^Pss:\s+(\d+)/m.exec(this.#read(pid, "smaps_rollup"))?.[1] ?? 0));
    return kilobytes.reduce((sum, each) => sum + each, 0) / 1_024;
  }

  async powerOff(): Promise<void> {
    await this.host.disconnect();
    await this.#boot.end();
  }

  #pids(): string[] {
    return readdirSync(this.#boot.proc).filter((name) => /^\d+$/.test(name));
  }

  #isSleeper(pid: string): boolean {
    return this.#read(pid, "cmdline") === `${SLEEPER.join("\0")}\0`;
  }

  /** Returns "" if the process has exited. */
  #read(pid: string, file: string): string {
    try {
      return readFileSync(join(this.#boot.proc, pid, file), "utf8");
    } catch {
      return "";
    }
  }
}
