import { copyFileSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { type Client, createClient } from "@flotilla/client";
import { allocatorAssignments } from "@flotilla/internal/allocator";
import { REPOSITORY } from "../../cluster/executables.js";
import type { Machine } from "../docker/machine.js";
import { secondsOf } from "../docker/trial.js";
import { editSite, FIRST_PORT, SITES, writeSites } from "./sites.js";

/** Measured values, by their label. */
export type Figures = Record<string, number>;

const PROGRAMS = join(REPOSITORY, "apps/harness/dist");
const START_MS = 300_000;
const POLL_MS = 200;
const SKIP_MS = 1_000;

/** A one-machine cluster with the benchmark's sites. */
export class Server {
  /** The number of deployments so far, and of those that have failed. */
  deployments = 0;
  failures = 0;
  readonly #machine: Machine;
  readonly #directory: string;
  readonly #data: string;
  /** A copy of Node, so that the daemon shares no memory with other processes of the host. */
  readonly #node: string;
  readonly #api: Client;
  #skippedMs = 0;

  constructor(machine: Machine) {
    this.#machine = machine;
    this.#directory = machine.directory;
    this.#data = join(machine.directory, "data");
    this.#node = join(machine.directory, "node");

    const endpoint = `unix://${this.#data}/api.sock`;
    machine.environment["FLOTILLA_ENDPOINT"] = endpoint;
    this.#api = createClient({ endpoints: [endpoint] });
  }

  async setUp(): Promise<void> {
    copyFileSync(process.execPath, this.#node);
    writeSites(this.#directory);
    await this.skipTime(0);

    this.#startDaemon("init", "--foreground");
    await untilSuccess(() => this.#cli("list-machines"));
    this.#machine.cgroup = readFileSync(join(this.#data, "machine-id"), "utf8").trim();
    await this.#cli("docker", "build", "-t", "localhost/base", join(this.#directory, "base"));
  }

  /** Advances the clocks by which images and the build cache expire. */
  async skipTime(ms: number): Promise<void> {
    this.#skippedMs += ms;
    writeFileSync(join(this.#directory, "skipped"), String(this.#skippedMs));
    // A deployment that was running when the daemon read the file would miss its deadline.
    await sleep(SKIP_MS);
  }

  /** Runs deployments as fast as possible. */
  async deploy(count: number): Promise<void> {
    const range = [this.deployments, this.deployments + count].map(String);
    const driver = [this.#node, join(PROGRAMS, "bench-age-deploy.js"), this.#directory, ...range];
    const output = await this.#machine.run(["sh", "-c", 'exec "$@" 2>&1', "sh", ...driver]);
    this.deployments += count;

    for (const lastLines of output.match(/(.*\n){0,4}FAILED \d+/g) ?? []) console.error(lastLines);
    this.failures += output.match(/^FAILED /gm)?.length ?? 0;
  }

  /** Runs deployments one at a time, as a user does, and returns their mean cost. */
  async timeDeployments(count: number): Promise<Figures> {
    const cpuBefore = this.#machine.cpuMs();
    const seconds = await secondsOf(async () => {
      for (let done = 0; done < count; done++) {
        const up = editSite(this.#directory, this.deployments++);
        await this.#cli(...up).catch((error: unknown) => {
          console.error(error);
          this.failures++;
        });
      }
    });
    const cpuMs = this.#machine.cpuMs() - cpuBefore;
    return { "up, ms": (seconds * 1_000) / count, "up, server CPU ms": cpuMs / count };
  }

  /** Reboots the machine, and returns the cost until every site answers. */
  async timeStart(): Promise<Figures> {
    const machine = this.#machine;
    await machine.stopDaemon();
    await machine.reboot();

    const seconds = await secondsOf(async () => {
      this.#startDaemon();
      for (let site = 0; site < SITES; site++) {
        const url = `http://${machine.host.ip}:${FIRST_PORT + site}/`;
        await untilSuccess(() => machine.run(["curl", "-fsm2", url]));
      }
    });
    return { "start, ms": seconds * 1_000, "start, CPU ms": machine.cpuMs() };
  }

  /** Returns what the machine holds now. */
  async sample(): Promise<Figures> {
    const { secrets, images } = this.#api;
    const files = [...(await secrets.list("secret")), ...(await secrets.list("config"))];
    return {
      "memory, MiB": this.#machine.megabytes(),
      "daemon's memory, MiB": this.#machine.megabytes("bin/flotillad"),
      "image service's memory, MiB": this.#machine.megabytes("image-service.js"),
      "disk, MiB": await this.#mebibytesIn(this.#data, join(this.#directory, "var")),
      "store, MiB": await this.#mebibytesIn(join(this.#data, "store")),
      "images, MiB": await this.#mebibytesIn(join(this.#data, "images")),
      images: (await images.list()).length,
      "stored files": files.length,
    };
  }

  async #mebibytesIn(...paths: string[]): Promise<number> {
    // `du` fails if a file vanishes meanwhile, but its total is still valid.
    const total = await this.#machine.run(["sh", "-c", 'du -sckx "$@" | tail -1', "sh", ...paths]);
    return Number.parseInt(total, 10) / 1_024;
  }

  #cli(...args: string[]): Promise<string> {
    return this.#machine.run([this.#node, join(REPOSITORY, "bin/flotilla"), ...args]);
  }

  #startDaemon(...args: string[]): void {
    const variables = [
      ...allocatorAssignments(),
      `NODE_OPTIONS=--import=${join(PROGRAMS, "bench-age-preload.js")}`,
      `SKIPPED_TIME_FILE=${join(this.#directory, "skipped")}`,
    ];
    const daemon = [this.#node, join(REPOSITORY, "bin/flotillad")];
    this.#machine.start(["env", ...variables, ...daemon, ...args, `--data-dir=${this.#data}`]);
  }
}

async function untilSuccess(attempt: () => Promise<unknown>): Promise<unknown> {
  const deadline = performance.now() + START_MS;
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      if (performance.now() > deadline) throw error;
      await sleep(POLL_MS);
    }
  }
}
