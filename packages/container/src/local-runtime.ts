import { randomUUID } from "node:crypto";
import { existsSync } from "node:fs";
import { warnOfUnknownOptions } from "@flotilla/internal/options";
import type { Cgroups } from "./cgroup/cgroups.js";
import type { CgroupMode } from "./cgroup/layout.js";
import { limitsOf } from "./cgroup/limits.js";
import type { EngineHost } from "./engine/host.js";
import { ContainerError } from "./errors.js";
import type { HelperHost } from "./helper/host.js";
import type { KeptState } from "./helper/kept.js";
import type { Listeners } from "./helper/listeners.js";
import type { ImageHost } from "./image/host.js";
import { SANDBOX_SPEC } from "./known-options.js";
import type { NotifyDirectory } from "./notify-directory.js";
import { type OciHost, OciLauncher } from "./oci/launcher.js";
import { checkRoot } from "./oci/root.js";
import { DispatchingLauncher } from "./process/dispatch.js";
import { processLauncher } from "./process/launcher.js";
import { pacer } from "./process/pacer.js";
import { HelperSandbox, type Launcher, type Warning } from "./process/sandbox.js";
import type {
  AdoptableState,
  Automount,
  AutomountEvents,
  AutomountSpec,
  KeptDescriptor,
  Listener,
  ListenerSpec,
  RunningProcess,
  Runtime,
  Sandbox,
  SandboxSpec,
} from "./runtime.js";

/** A sandbox of a {@link LocalRuntime}. */
export interface LocalSandbox extends Sandbox {
  /** The names of the specification's limits that this machine cannot enforce. */
  readonly ignoredLimits: readonly string[];
  watch(pid: number): Promise<Pick<RunningProcess, "pid" | "exited">>;
}

/** The runtime that `createRuntime` returns. */
export interface LocalRuntime extends Runtime {
  /** The cgroup layout in use. */
  readonly cgroups: CgroupMode;
  /** The OCI runtime in use. Containers need one. */
  readonly oci: "crun" | "runc" | "none";
  /** The helper's PID, or 0 while there is no helper. */
  readonly helperPid: number;
  /** The adoptable state left by an earlier runtime of this directory. Only with `adoptMs`. */
  readonly remains: AdoptableState | undefined;
  create(spec: SandboxSpec): Promise<LocalSandbox>;
  adopt(id: string): Promise<LocalSandbox>;
  listen(spec: ListenerSpec): Promise<Listener>;
  keptDescriptors(id: string): readonly KeptDescriptor[];
  /**
   * Sets a deadline `ms` from now. If this process exits and no other adopts its sandboxes by then,
   * they are killed. The latest call applies, in place of `adoptMs`. Call it on each lease renewal
   * so that processes never outlive the lease. A `leased` sandbox is killed at the deadline even if
   * this process is alive, and runs nothing until the next call.
   */
  hold(ms: number): void;
  /**
   * Lets the sandbox of this `id` keep running if no other process takes over in time, until one does
   * or the runtime's directory is deleted. Notes whose key ends in a space and `id` stay with it, and
   * so does its newest output. Listeners and automounts are closed. It has no effect on a
   * `leased` sandbox, or without `adoptMs` or cgroups.
   */
  setSurvivor(id: string, survives: boolean): void;
  /** Whether `fence` has an effect. It needs `adoptMs`, cgroups and a helper with that feature, which an adopted one may lack. */
  readonly canFence: boolean;
  /**
   * Kills the sandbox of this `id` at `deadline`, a time of `performance.now()`, even if this process
   * hangs or has exited. From then on it starts nothing. The latest call applies; undefined lifts it.
   */
  fence(id: string, deadline: number | undefined): void;
  /** Returns the IDs that have a fence, including those of an earlier runtime. */
  fenced(): string[];
  /** Returns the deadline that an earlier runtime gave to `fence`, as a time of `performance.now()`. */
  inheritedFence?(id: string): number | undefined;
  detach(): Promise<void>;
}

/** Key prefixes that separate this package's notes from its caller's. */
const SANDBOX_NOTE = "sandbox ";
/** The helper itself reads these. */
const SURVIVOR_NOTE = "survives ";
const FENCE_NOTE = "fence ";
const USER_NOTE = "user ";

/** Returns how far CLOCK_MONOTONIC is ahead of `performance.now()`, in milliseconds. */
function monotonicOffset(): number {
  // In this order, a pause between the two readings makes a new deadline earlier.
  return Number(process.hrtime.bigint() / 1_000_000n) - performance.now();
}

/** The dependencies of a runtime. */
export interface RuntimeParts {
  readonly cgroups: Cgroups;
  readonly host: HelperHost;
  readonly notify: NotifyDirectory;
  readonly containers: OciHost | undefined;
  readonly images: ImageHost | undefined;
  readonly engine: EngineHost | undefined;
  /** The adoptable state left by an earlier runtime of the same directory. */
  readonly kept: KeptState | undefined;
  readonly warn: (warning: Warning) => void;
  readonly oomScoreAdjust: ((sandbox: string) => number) | undefined;
}

/** A runtime whose processes are started by a helper that outlives them. */
export class HelperRuntime implements LocalRuntime {
  readonly #parts: RuntimeParts;
  readonly #sandboxes = new Map<string, Promise<HelperSandbox>>();
  #closed: Promise<void> | undefined;

  constructor(parts: RuntimeParts) {
    this.#parts = parts;
  }

  get cgroups(): CgroupMode {
    return this.#parts.cgroups.mode;
  }

  get oci(): "crun" | "runc" | "none" {
    return this.#parts.containers?.runtime.program ?? "none";
  }

  get helperPid(): number {
    return this.#parts.host.pid;
  }

  async create(spec: SandboxSpec): Promise<HelperSandbox> {
    warnOfUnknownOptions("HelperRuntime.create", spec, SANDBOX_SPEC);
    // Retry a deletion that failed on processes stuck in the kernel; they may have exited since.
    const former = await this.#sandboxes.get(spec.id)?.catch(() => undefined);
    if (former?.halfDeleted) await former.delete();
    if (this.#closed !== undefined) throw new ContainerError("closed", "the runtime is closed");
    if (this.#sandboxes.has(spec.id)) {
      throw new ContainerError("exists", `sandbox ${spec.id} already exists`);
    }
    const creating = this.#create(spec);
    this.#sandboxes.set(spec.id, creating);
    creating.catch(() => this.#sandboxes.delete(spec.id));
    return creating;
  }

  get remains(): AdoptableState | undefined {
    const { kept } = this.#parts;
    if (kept === undefined) return undefined;
    const notes = [...kept.notes]
      .filter(([key]) => key.startsWith(USER_NOTE))
      .map(([key, value]): [string, string] => [key.slice(USER_NOTE.length), value]);
    return { sandboxes: [...kept.sandboxes.keys()], notes: new Map(notes) };
  }

  get note(): ((key: string, value: string) => void) | undefined {
    const { host } = this.#parts;
    return host.outlives ? (key, value) => host.note(`${USER_NOTE}${key}`, value) : undefined;
  }

  /**
   * Creates a listener in the shared helper. Without cgroups each sandbox has its own helper, so
   * sockets cannot be passed to it.
   */
  async listen(spec: ListenerSpec): Promise<Listener> {
    const { cgroups, host } = this.#parts;
    if (cgroups.mode === "none" && spec.type !== "changes" && spec.type !== "writes") {
      throw new ContainerError("resources", "socket units require cgroups");
    }
    const lost = (): void => listener.onLost?.();
    // Look up the current helper on each use: the one that created the listener may be lost.
    const held = async (): Promise<Listeners> => (await host.shared()).listeners;
    const close = async (id: string): Promise<void> => (await held()).close(id);
    const [port, refusedOptions] = await (await held()).open(spec, lost);
    const listener: Listener = {
      id: spec.id,
      port,
      refusedOptions,
      onLost: undefined,
      arm: async (incoming, { flush = false } = {}) => (await held()).arm(spec.id, incoming, flush),
      accept: async () => {
        const id = `${spec.id} ${randomUUID()}`;
        const peer = await (await held()).accept(spec.id, id);
        return peer && { id, peer, close: () => close(id) };
      },
      close: () => close(spec.id),
    };
    return listener;
  }

  /** The kernel loads its module when the device is opened. */
  get automount(): Runtime["automount"] {
    return existsSync("/dev/autofs") ? (spec, events) => this.#automount(spec, events) : undefined;
  }

  /** The helper's own processes never block on the automount, so the mount command must be one. */
  async #automount(spec: AutomountSpec, events: AutomountEvents): Promise<Automount> {
    const { cgroups, host } = this.#parts;
    if (cgroups.mode === "none") {
      throw new ContainerError("resources", "automount units require cgroups");
    }
    return (await host.shared()).automounts.open(spec, events);
  }

  keptDescriptors(id: string): readonly KeptDescriptor[] {
    return this.#parts.host.keptDescriptors(id);
  }

  pace(costMs: number): Promise<void> {
    return new Promise((resolve) => pacer.run(resolve, costMs));
  }

  hold(ms: number): void {
    this.#parts.host.hold(ms);
  }

  setSurvivor(id: string, survives: boolean): void {
    this.#parts.host.note(`${SURVIVOR_NOTE}${id}`, survives ? "1" : "");
  }

  get canFence(): boolean {
    return this.#parts.cgroups.mode !== "none" && this.#parts.host.canFence;
  }

  fence(id: string, deadline: number | undefined): void {
    const value = deadline === undefined ? "" : String(Math.floor(deadline + monotonicOffset()));
    this.#parts.host.note(`${FENCE_NOTE}${id}`, value);
  }

  fenced(): string[] {
    const keys = this.#parts.host.noteKeys().filter((key) => key.startsWith(FENCE_NOTE));
    return keys.map((key) => key.slice(FENCE_NOTE.length));
  }

  inheritedFence(id: string): number | undefined {
    const note = this.#parts.kept?.notes.get(`${FENCE_NOTE}${id}`);
    return note ? Number(note) - monotonicOffset() : undefined;
  }

  async adopt(id: string): Promise<HelperSandbox> {
    const { kept } = this.#parts;
    const processes = kept?.sandboxes.get(id);
    const note = kept?.notes.get(`${SANDBOX_NOTE}${id}`);
    if (processes === undefined || note === undefined) {
      throw new ContainerError("not-found", `no sandbox ${id} to adopt`);
    }
    kept?.sandboxes.delete(id);
    const spec = JSON.parse(note) as SandboxSpec;
    const adopting = this.#make(spec).then(async (sandbox) => {
      await sandbox.adopt(processes);
      return sandbox;
    });
    this.#sandboxes.set(id, adopting);
    return adopting;
  }

  async #create(spec: SandboxSpec): Promise<HelperSandbox> {
    const sandbox = await this.#make(spec);
    try {
      await sandbox.attach();
      this.#parts.host.note(`${SANDBOX_NOTE}${spec.id}`, JSON.stringify(spec));
      return sandbox;
    } catch (error) {
      await sandbox.abandon();
      throw error;
    }
  }

  /** Builds the sandbox object. The helper creates its resources, unless it is adopted. */
  async #make(spec: SandboxSpec): Promise<HelperSandbox> {
    const { cgroups, host, images, engine, notify, warn } = this.#parts;
    const makeLauncher = await this.#launcherFor(spec);
    const cgroup = await cgroups.plan(spec);
    const socket = spec.notify ? await notify.pathOf(spec.id) : undefined;
    return new HelperSandbox({
      id: spec.id,
      cgroup,
      ignoredLimits: cgroup?.ignored ?? limitsOf(spec).map((limit) => limit.name),
      leased: spec.leased ?? false,
      isDelegated: spec.delegated !== undefined,
      namespaceGroup: spec.namespaceGroup,
      oomScoreAdjust: this.#parts.oomScoreAdjust?.(spec.id),
      track: cgroup === undefined ? "tree" : "cgroup",
      notify: socket,
      launcher: new DispatchingLauncher(makeLauncher(socket), images, {
        id: spec.id,
        cgroup,
        notify: socket,
        spec,
        engine,
        warn: (message) => warn({ sandbox: spec.id, pid: 0, step: "NAMESPACE", message }),
      }),
      helper: () => (cgroup === undefined ? host.single() : host.shared()),
      release: async (helper) => {
        this.#sandboxes.delete(spec.id);
        host.note(`${SANDBOX_NOTE}${spec.id}`, "");
        if (socket !== undefined && helper?.lost) await notify.remove(socket);
        if (cgroup === undefined) await helper?.close();
      },
      warn,
    });
  }

  /** Checks a container's requirements before anything is created for it. */
  async #launcherFor(spec: SandboxSpec): Promise<(notify: string | undefined) => Launcher> {
    const { rootDirectory, id } = spec;
    if (rootDirectory === undefined) return () => processLauncher;
    const { containers, cgroups } = this.#parts;
    if (containers === undefined) {
      throw new ContainerError(
        "no-oci-runtime",
        `${id} needs a root directory, but there is no container runtime; ` +
          "install the Debian package crun or runc",
      );
    }
    const root = await checkRoot(rootDirectory);
    const cgroup = cgroups.pathOf(spec);
    return (notify) => new OciLauncher(containers, { id, root, notify, cgroup });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closed ??= this.#close();
    await this.#closed;
  }

  async detach(): Promise<void> {
    this.#parts.engine?.abandon();
    this.#closed ??= this.#parts.host.detach();
    await this.#closed;
  }

  async #close(): Promise<void> {
    const { cgroups, host, notify } = this.#parts;
    const created = await Promise.allSettled(this.#sandboxes.values());
    await Promise.allSettled(
      created.map((result) => (result.status === "fulfilled" ? result.value.delete() : undefined)),
    );
    await host.close();
    await cgroups.close();
    await notify.close();
    await this.#parts.images?.bundles.remove();
    await this.#parts.engine?.close();
  }
}
