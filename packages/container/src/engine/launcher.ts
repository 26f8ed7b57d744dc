import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { abortable } from "@flotilla/internal";
import { withoutIdleCache } from "../cgroup/usage.js";
import { ContainerError } from "../errors.js";
import type { KeptProcess } from "../helper/kept.js";
import { Bundle, bundlePrefix } from "../image/bundle.js";
import { checkContainerSpec } from "../image/check-spec.js";
import type { ImageSandbox } from "../image/start.js";
import { StartFailure } from "../image/start-failure.js";
import { failedLaunch } from "../oci/launcher.js";
import type { ExternalContainer, Launch } from "../process/sandbox.js";
import { processSettings } from "../process/settings.js";
import type { ContainerSpec, ProcessSpec, ResourceUsage } from "../runtime.js";
import type { EngineHost } from "./host.js";
import { createContainer, createExec, type Preparation } from "./prepare.js";
import {
  proxySettings,
  reportOf,
  startedContainer,
  startFailure,
  untilGuardExited,
} from "./proxy.js";

/** `flotilla status` must not wait for an engine that hangs. */
const STATS_MS = 3_000;

interface Stats {
  readonly cpu_stats?: { readonly cpu_usage?: { readonly total_usage?: number } };
  readonly memory_stats?: {
    readonly usage?: number;
    readonly stats?: { readonly total_inactive_file?: number; readonly inactive_file?: number };
  };
  readonly pids_stats?: { readonly current?: number };
}

/** Starts and enters one sandbox's container in a Docker Engine, through `helper/engine.pl`. */
export class EngineLauncher implements ExternalContainer {
  readonly #host: EngineHost;
  readonly #sandbox: ImageSandbox;
  readonly #prefix: string;
  readonly #bundles = new Set<Bundle>();
  readonly #preparing = new Set<Promise<Launch>>();
  readonly #deleted = new AbortController();
  /** The container's bundle, from the beginning of its start until it is dead. */
  #main: Bundle | undefined;
  oomKilled = false;

  constructor(host: EngineHost, sandbox: ImageSandbox) {
    this.#host = host;
    this.#sandbox = sandbox;
    this.#prefix = bundlePrefix(sandbox.id);
  }

  get address(): string | undefined {
    return this.#main && startedContainer(this.#main)?.address;
  }

  async launch(spec: ProcessSpec, container: ContainerSpec | "enter"): Promise<Launch> {
    // Validates strings and limits as for a process on the host.
    processSettings(spec);
    const preparing = this.#prepare(spec, container);
    this.#preparing.add(preparing);
    try {
      return await preparing;
    } catch (error) {
      if (error instanceof StartFailure) return failedLaunch(error.failure);
      const isEngine = ContainerError.is(error) && error.code.startsWith("engine-");
      if (isEngine) return failedLaunch(new StartFailure("NAMESPACE", error.message).failure);
      throw error;
    } finally {
      this.#preparing.delete(preparing);
    }
  }

  /** Finds the proxies that an earlier daemon started, and removes bundles without one. */
  async adopt(processes: readonly KeptProcess[]): Promise<void> {
    const directory = await this.#host.images.bundles.existing();
    if (directory === undefined) return;
    const names = (await readdir(directory)).filter((name) => name.startsWith(this.#prefix));
    for (const name of names) {
      const bundle = new Bundle(join(directory, name));
      const pid = await bundle.pid();
      const process = processes.findLast((kept) => kept.pid === pid);
      const isMain = (await bundle.loadState()) !== undefined;
      // A proxy that has only just been executed has not written its PID yet.
      const isAlive = pid === undefined || (process !== undefined && !process.hasEnded);
      this.#bundles.add(bundle);
      if (isMain) this.#main = bundle;
      if (!isAlive) await this.#finish(bundle);
      // The sandbox's deletion tries again.
      else void process?.exited.then(() => this.#finish(bundle)).catch(() => {});
    }
  }

  exiting(pid: number): Promise<void> | undefined {
    const bundle = this.#main;
    if (bundle === undefined || reportOf(bundle, "pid") !== String(pid)) return undefined;
    this.oomKilled = reportOf(bundle, "oom") !== undefined;
    return untilGuardExited(bundle).then(() => {
      if (this.#main === bundle) this.#main = undefined;
    });
  }

  async usage(): Promise<ResourceUsage | undefined> {
    const id = this.#main && startedContainer(this.#main)?.id;
    if (id === undefined) return undefined;
    const path = `/containers/${id}/stats?stream=false&one-shot=true`;
    const signal = AbortSignal.timeout(STATS_MS);
    const stats = await this.#host.engine.call<Stats>("GET", path, { signal });
    const { usage = 0, stats: cache } = stats.memory_stats ?? {};
    return {
      cpuUsec: Math.round((stats.cpu_stats?.cpu_usage?.total_usage ?? 0) / 1000),
      memoryBytes: withoutIdleCache(usage, cache?.total_inactive_file ?? cache?.inactive_file ?? 0),
      tasks: stats.pids_stats?.current ?? 0,
    };
  }

  /** Call it when the sandbox's processes are gone. It does not wait for the engine. */
  async delete(): Promise<void> {
    this.#deleted.abort();
    await Promise.allSettled(this.#preparing);
    await Promise.all([...this.#bundles].map((bundle) => this.#finish(bundle)));
  }

  async #prepare(spec: ProcessSpec, container: ContainerSpec | "enter"): Promise<Launch> {
    const [host, sandbox] = [this.#host, this.#sandbox];
    const bundle = Bundle.create(await host.images.bundles.path(), this.#prefix);
    this.#bundles.add(bundle);
    try {
      const preparation = { host, sandbox, bundle, spec, signal: this.#deleted.signal };
      const ids =
        container === "enter"
          ? await this.#enter(preparation)
          : { container: await this.#create(preparation, container), exec: "" };
      return {
        settings: proxySettings(host.images, spec, { ...ids, socket: host.engine.socket, bundle }),
        explain: async (failure) => failure,
        ...(container !== "enter" && { confirm: (exited) => startFailure(bundle, exited) }),
        finished: () => this.#finish(bundle),
      };
    } catch (error) {
      await this.#finish(bundle);
      throw error;
    }
  }

  async #create(preparation: Preparation, container: ContainerSpec): Promise<string> {
    checkContainerSpec(container);
    if (this.#sandbox.cgroup === undefined) {
      throw new ContainerError("resources", "containers in a Docker Engine require cgroups");
    }
    if (this.#main !== undefined) {
      throw new ContainerError("exists", `${this.#sandbox.id} already runs a container`);
    }
    this.#main = preparation.bundle;
    this.oomKilled = false;
    // An earlier container of this unit may still hold its ports, or even run.
    for (const [name, error] of await untilAborted(this.#host.sweep(), preparation.signal)) {
      if (!name.startsWith(this.#prefix)) continue;
      throw new StartFailure("NAMESPACE", `cannot remove the previous container: ${error.message}`);
    }
    return createContainer(preparation, container);
  }

  async #enter(preparation: Preparation): Promise<{ container: string; exec: string }> {
    const started = this.#main && startedContainer(this.#main);
    const state = await this.#main?.loadState();
    if (!started?.pid || state === undefined) {
      throw new ContainerError("no-process", `the container of ${this.#sandbox.id} is not running`);
    }
    return { container: started.id, exec: await createExec(preparation, { ...started, state }) };
  }

  async #finish(bundle: Bundle): Promise<void> {
    const isMain = (await bundle.loadState()) !== undefined;
    if (isMain) await untilGuardExited(bundle);
    if (this.#main === bundle) {
      this.oomKilled = reportOf(bundle, "oom") !== undefined;
      this.#main = undefined;
    }
    await bundle.remove();
    this.#bundles.delete(bundle);
    if (isMain) this.#host.sweepSoon();
  }
}

function untilAborted<T>(work: Promise<T>, signal: AbortSignal): Promise<T> {
  return abortable(work, signal, () => new ContainerError("not-found", "the sandbox was deleted"));
}
