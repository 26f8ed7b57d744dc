import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { freePorts } from "@flotilla/test-support";
import { serverFlags } from "./certificate.js";
import type { GroupRequest, GroupStatus } from "./protocol.js";

/** The unit of the CPU times in /proc, which is fixed on Linux. */
const TICKS_PER_SECOND = 100;
const STOP_MS = 5_000;

/** The resources that processes have used so far. */
export interface Usage {
  readonly cpuSeconds: number;
  readonly memoryBytes: number;
}

/** The child processes of one run. Each logs to a file in `directory`. */
export class Processes {
  /** Rejects when a process exits before {@link stop}. */
  readonly failed: Promise<never>;
  readonly #directory: string;
  readonly #children: ChildProcess[] = [];
  #fail: (error: Error) => void = () => undefined;

  constructor(directory: string) {
    this.#directory = directory;
    this.failed = new Promise((_, reject) => {
      this.#fail = reject;
    });
    this.failed.catch(() => undefined);
  }

  /** Starts an etcd with its defaults. */
  async etcd(program: string, port: number): Promise<ChildProcess> {
    const client = `https://127.0.0.1:${port}`;
    const peer = `http://127.0.0.1:${(await freePorts(1))[0]}`;
    return this.#spawn("etcd", program, [
      `--data-dir=${join(this.#directory, "etcd")}`,
      `--listen-client-urls=${client}`,
      `--advertise-client-urls=${client}`,
      `--listen-peer-urls=${peer}`,
      `--initial-advertise-peer-urls=${peer}`,
      `--initial-cluster=default=${peer}`,
      ...serverFlags(this.#directory),
    ]);
  }

  /** Starts a real flotillad. */
  daemon(name: string, args: readonly string[]): ChildProcess {
    return this.#node(name, "../../../bin/flotillad.js", args);
  }

  /** Starts a process for simulated machines. */
  group(index: number): ChildProcess {
    return this.#node(`machines-${index}`, "group.js", [], "ipc");
  }

  /** Stops the processes, the newest first. */
  async stop(): Promise<void> {
    for (const child of this.#children.splice(0).reverse()) {
      if (child.pid === undefined || child.exitCode !== null || child.signalCode !== null) continue;
      const timer = setTimeout(() => child.kill("SIGKILL"), STOP_MS);
      child.kill();
      await once(child, "exit");
      clearTimeout(timer);
    }
  }

  #node(name: string, script: string, args: readonly string[], ipc?: "ipc"): ChildProcess {
    const profiles = process.env["PROFILE"];
    const flags = profiles
      ? [
          "--cpu-prof",
          "--cpu-prof-interval=4000",
          `--cpu-prof-dir=${profiles}`,
          `--cpu-prof-name=${name}.cpuprofile`,
        ]
      : [];
    const path = fileURLToPath(new URL(script, import.meta.url));
    // Hundreds of machines share one heap, so its young generation must be larger.
    if (ipc) flags.push("--max-semi-space-size=128");
    return this.#spawn(name, process.execPath, [...flags, path, ...args], ipc);
  }

  #spawn(name: string, command: string, args: readonly string[], ipc?: "ipc"): ChildProcess {
    const log = openSync(join(this.#directory, `${name}.log`), "a");
    const child = spawn(command, args, {
      stdio: ["ignore", log, log, ipc ?? "ignore"],
      // FLOTILLA_ and ETCD_ variables would change the configuration.
      env: { PATH: process.env["PATH"], XDG_CONFIG_HOME: join(this.#directory, `${name}-config`) },
    });
    closeSync(log);
    child.on("error", (error) => this.#fail(new Error(`cannot run ${name}: ${error.message}`)));
    child.on("exit", (code, signal) => this.#fail(new Error(`${name} exited: ${signal ?? code}`)));
    this.#children.push(child);
    return child;
  }
}

/** Sends a request to a process of machines. Only one may be in progress. */
export async function ask(group: ChildProcess, request: GroupRequest): Promise<GroupStatus> {
  group.send(request);
  return (await once(group, "message"))[0] as GroupStatus;
}

/** Sums the CPU time and the resident memory of processes. */
export function usageOf(children: readonly ChildProcess[]): Usage {
  let [cpuSeconds, memoryBytes] = [0, 0];
  for (const { pid } of children) {
    const fields = readFileSync(`/proc/${pid}/stat`, "utf8").split(") ")[1]!.split(" ");
    cpuSeconds += (Number(fields[11]) + Number(fields[12])) / TICKS_PER_SECOND;
    const status = readFileSync(`/proc/${pid}/status`, "utf8");
    memoryBytes += Number(/^VmRSS:\s+(\d+)/m.exec(status)?.[1] ?? 0) * 1024;
  }
  return { cpuSeconds, memoryBytes };
}
