import { execFile } from "node:child_process";
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import type { TestHost } from "@flotilla/test-support";
import { Boot, childOf, removeCgroups } from "../../cluster/boot.js";
import { RealProcess } from "../../process/real-process.js";
import { GATEWAY } from "./registry.js";

/** The command of the containers that are counted. */
export const SLEEPER: readonly string[] = ["sleep", "7777"];
const COMMAND_MS = 600_000;
const SHUTDOWN_MS = 30_000;
/** A clock tick of /proc, in milliseconds. */
const TICK_MS = 10;

/** A host with its own processes, mounts and home directory. */
export class Machine implements AsyncDisposable {
  readonly host: TestHost;
  readonly directory: string;
  readonly environment: Record<string, string>;
  /** The name of the daemon's control group, below `flotilla`. */
  cgroup: string | undefined;
  /** The control groups of further daemons. */
  readonly otherCgroups: Set<string> = new Set();
  #boot: Boot;
  #daemons: RealProcess[] = [];
  /** The processes that hold the machine's namespaces. */
  #holders: readonly string[];

  private constructor(host: TestHost, boot: Boot, directory: string) {
    this.host = host;
    this.directory = directory;
    this.environment = { PATH: "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", HOME: directory };
    this.#boot = boot;
    this.#holders = this.#pids();
  }

  static async boot(host: TestHost, directory: string): Promise<Machine> {
    mkdirSync(directory, { recursive: true });
    writeFileSync(join(directory, "resolv.conf"), `nameserver ${GATEWAY}\n`);
    const machine = new Machine(host, await Boot.start(host, join(directory, "var")), directory);
    await machine.#useResolver();
    return machine;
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
    const daemon = new RealProcess({ command, args, log: join(this.directory, "daemon.log") });
    this.#daemons = [...this.#daemons.filter(({ running }) => running), daemon];
    return daemon;
  }

  /** Stops each daemon as a shutdown does, and waits for at most 30 s. */
  async stopDaemon(): Promise<void> {
    const exits = this.#daemons.map((daemon) => {
      const pid = daemon.running ? childOf(daemon.pid) : undefined;
      if (pid === undefined) return undefined;
      process.kill(pid, "SIGTERM");
      return daemon.exited;
    });
    await Promise.race([Promise.all(exits), sleep(SHUTDOWN_MS, undefined, { ref: false })]);
  }

  /** Lists the processes, each with its directory in /proc as the caller sees it. */
  processes(): { pid: string; argv: string[]; path: string }[] {
    return this.#pids().map((pid) => ({
      pid,
      argv: this.#read(pid, "cmdline").split("\0"),
      path: join(this.#boot.proc, pid),
    }));
  }

  /** Returns the path by which the caller reaches a file in the machine's mounts. */
  pathOf(file: string): string {
    return join(this.#boot.proc, "..", file);
  }

  /** Counts the containers that run {@link SLEEPER}. */
  sleepers(): number {
    return this.#pids().filter((pid) => this.#isSleeper(pid)).length;
  }

  /** Returns the proportional set size in MiB of all processes but the sleepers, or of those that run `program`. */
  megabytes(program = ""): number {
    const kilobytes = this.#pids()
      .filter((pid) => !this.#holders.includes(pid) && !this.#isSleeper(pid))
      .filter((pid) => this.#read(pid, "cmdline").includes(program))
      .map((pid) => Number(/^Pss:\s+(\d+)/m.exec(this.#read(pid, "smaps_rollup"))?.[1] ?? 0));
    return kilobytes.reduce((sum, each) => sum + each, 0) / 1_024;
  }

  /** Returns the CPU time of all processes, with that of the children that they have reaped. */
  cpuMs(): number {
    const ticks = this.#pids().flatMap((pid) => {
      const stat = this.#read(pid, "stat");
      // utime, stime, cutime and cstime are fields 14 to 17 (proc(5)), and the name is field 2.
      return stat
        .slice(stat.lastIndexOf(")") + 2)
        .split(" ")
        .slice(11, 15);
    });
    return ticks.reduce((sum, each) => sum + Number(each), 0) * TICK_MS;
  }

  /** Kills all processes, and boots with the same files and nothing else. It starts no daemon. */
  async reboot(): Promise<void> {
    await this[Symbol.asyncDispose]();
    await this.host.reset();
    this.#boot = await Boot.start(this.host, join(this.directory, "var"));
    this.#holders = this.#pids();
    await this.#useResolver();
  }

  async powerOff(): Promise<void> {
    // Ctrl-C also reaches the process that holds the bridge, which is then gone.
    await this.host.disconnect().catch(() => {});
    await this.#boot.end();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.powerOff();
    if (this.cgroup !== undefined) await removeCgroups(this.cgroup);
    for (const cgroup of this.otherCgroups) await removeCgroups(cgroup);
  }

  /** The machine has no route to the host's resolver. */
  async #useResolver(): Promise<void> {
    await this.run(["mount", "--bind", join(this.directory, "resolv.conf"), "/etc/resolv.conf"]);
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
