import { warnOfUnknownOptions } from "@flotilla/internal/options";
import type { SandboxCgroup } from "../cgroup/sandbox-cgroup.js";
import { usageOf } from "../cgroup/usage.js";
import { ContainerError } from "../errors.js";
import type { Helper } from "../helper/client.js";
import type { SandboxEvents } from "../helper/events.js";
import type { KeptProcess } from "../helper/kept.js";
import { PROCESS_SPEC } from "../known-options.js";
import type {
  AdoptedProcess,
  OutputChunk,
  ProcessExit,
  ProcessSpec,
  ResourceUsage,
  RunningProcess,
  Sandbox,
  SentDescriptor,
  SpawnFailure,
  UnhandledSignal,
} from "../runtime.js";
import { killTree } from "./kill-tree.js";
import { NotifyGate } from "./notify-gate.js";
import { OUTPUT_WINDOW_BYTES, OutputGate } from "./output-gate.js";
import { pacer } from "./pacer.js";
import { exitOf, runsPrograms, sendSignal, signalNumber } from "./signals.js";

/** A process specification, prepared for the helper to execute. */
export interface Launch {
  /** The helper's `exec` settings. */
  readonly settings: readonly string[];
  /** Replaces a failure with a more specific one, such as from a container runtime's log. */
  explain?(failure: SpawnFailure): Promise<SpawnFailure>;
  /** Waits for a start that continues after execve, and returns its failure. */
  confirm?(exited: Promise<unknown>): Promise<SpawnFailure | undefined>;
  /** Called when the process is gone. */
  finished?(): Promise<void>;
}

/** A container outside the sandbox's cgroup, represented by a proxy process in the sandbox. */
export interface ExternalContainer {
  readonly address: string | undefined;
  readonly oomKilled: boolean;
  usage(): Promise<ResourceUsage | undefined>;
  /** If the exited process was the container's proxy, resolves once the container is dead too. */
  exiting(pid: number): Promise<void> | undefined;
}

/** The operations that differ between host processes and containers. */
export interface Launcher {
  /** True if it may create cgroups in addition to the helper's. */
  readonly makesCgroups: boolean;
  /** Whether an image container runs in the sandbox. */
  readonly runsImage?: boolean;
  readonly external?: ExternalContainer | undefined;
  /** NOTIFY_SOCKET as the unit's processes see it. */
  notifyPath(hostPath: string): string;
  launch(spec: ProcessSpec): Promise<Launch>;
  /** Returns a promise if a process's exit must wait for something that ends after it. */
  exiting?(pid: number): Promise<void> | undefined;
  /** Adopts the launches of an earlier daemon. */
  adopt(processes: readonly KeptProcess[]): Promise<void>;
  /** Cleans up after its launches. */
  delete(): Promise<void>;
}

/** A non-fatal failure to apply a setting. */
export interface Warning {
  readonly sandbox: string;
  readonly pid: number;
  /** systemd's name of the step, such as `LIMITS`. */
  readonly step: string;
  readonly message: string;
}

export interface SandboxParts {
  readonly id: string;
  readonly cgroup: SandboxCgroup | undefined;
  /** Limits that cannot be enforced because there is no cgroup. */
  readonly ignoredLimits: readonly string[];
  readonly leased: boolean;
  /** Its cgroup belongs to the user of its processes. */
  readonly isDelegated: boolean;
  readonly namespaceGroup: string | undefined;
  /** The default for its processes. */
  readonly oomScoreAdjust?: number | undefined;
  /** How the helper finds the sandbox's processes without a cgroup. */
  readonly track: "cgroup" | "tree";
  /** The notify socket's path on the host. */
  readonly notify: string | undefined;
  readonly launcher: Launcher;
  /** The helper to use now; a new one if the last was lost. */
  helper(): Promise<Helper>;
  release(helper: Helper | undefined): Promise<void>;
  warn(warning: Warning): void;
}

/** A sandbox whose processes run under the helper. */
export class HelperSandbox implements Sandbox {
  readonly id: string;
  readonly notifySocket?: string;
  onEmpty: Sandbox["onEmpty"];
  onOomKilled: Sandbox["onOomKilled"];
  readonly #parts: SandboxParts;
  readonly #output: OutputGate;
  readonly #notifications: NotifyGate;
  /** Exits that wait for the output and messages that came before them. */
  readonly #heldExits = new Set<Promise<void>>();
  #execs = 0;
  #attaching: Promise<Helper> | undefined;
  /** Settles when the helper has created the sandbox. */
  #made: Promise<void> = Promise.resolve();
  #helper: Helper | undefined;
  #processes = 0;
  #used = false;
  #deleted: Promise<void> | undefined;
  #halfDeleted = false;
  #adopted: readonly AdoptedProcess[] | undefined;

  constructor(parts: SandboxParts) {
    this.id = parts.id;
    this.#parts = parts;
    this.#output = new OutputGate(pacer, (bytes) => this.#helper?.credit(this.id, bytes));
    this.#notifications = new NotifyGate(pacer, (messages) => {
      if (parts.notify !== undefined) this.#helper?.notifyCredit(this.id, messages);
    });
    if (parts.notify !== undefined) this.notifySocket = parts.launcher.notifyPath(parts.notify);
  }

  /** Limits of the specification that this machine cannot enforce. */
  get ignoredLimits(): readonly string[] {
    return this.#parts.cgroup?.ignored ?? this.#parts.ignoredLimits;
  }

  get containerAddress(): string | undefined {
    return this.#parts.launcher.external?.address;
  }

  get onOutput(): Sandbox["onOutput"] {
    return this.#output.reader;
  }

  set onOutput(reader: Sandbox["onOutput"]) {
    this.#output.reader = reader;
  }

  get onNotify(): Sandbox["onNotify"] {
    return this.#notifications.reader;
  }

  set onNotify(reader: Sandbox["onNotify"]) {
    this.#notifications.reader = reader;
  }

  /** For an adopted sandbox: the processes of the earlier daemon. */
  get adopted(): readonly AdoptedProcess[] | undefined {
    return this.#adopted;
  }

  /**
   * Adopts an earlier daemon's sandbox. Buffered events arrive after the caller has resumed, so
   * that it can set its handlers first.
   */
  async adopt(kept: readonly KeptProcess[]): Promise<void> {
    const helper = await this.#parts.helper();
    await this.#parts.launcher.adopt(kept);
    this.#helper = helper;
    this.#adopted = kept.map(({ pid, tag, executed, exited }) => {
      this.#processes++;
      const over = Promise.withResolvers<ProcessExit>();
      void exited.then((status) => {
        this.#processes--;
        this.#reportExit(true, () => over.resolve(exitOf(status)), pid);
      });
      return { pid, tag, executed, exited: over.promise };
    });
    // A failure means that the helper is lost, which the `lost` event reports.
    void helper.resumeSandbox(this.id, OUTPUT_WINDOW_BYTES, this.#events()).then(
      (ignored) => this.#isMade(ignored),
      () => {},
    );
    this.#notifications.open();
  }

  async park(): Promise<void> {
    // It fails only if the sandbox or the helper is gone, and then no more output comes either.
    await this.#helper?.park(this.id).catch(() => {});
    await this.#output.delivered();
  }

  unread({ pid, stream, data }: OutputChunk): boolean {
    return this.#helper?.unread(this.id, pid, stream === "stdout" ? 1 : 2, data) ?? false;
  }

  /** Cleans up after a sandbox whose creation failed. */
  async abandon(): Promise<void> {
    await this.#parts.cgroup?.remove();
    await this.#parts.release(undefined);
  }

  /**
   * Asks the helper to create the sandbox. It does not wait for the reply, which saves a round trip
   * before the first process, unless it needs to know which limits are enforced.
   */
  async attach(): Promise<void> {
    await this.#attached();
    if (this.#parts.cgroup?.limits.length) await this.#made;
  }

  async oomKilled(): Promise<boolean> {
    if (this.#parts.launcher.external?.oomKilled) return true;
    return (await this.#parts.cgroup?.oomKilled()) ?? false;
  }

  async exec(spec: ProcessSpec): Promise<RunningProcess> {
    warnOfUnknownOptions("exec", spec, PROCESS_SPEC);
    const { cgroup, isDelegated, launcher, oomScoreAdjust } = this.#parts;
    const helper = await this.#attached();
    if (cgroup?.limitsMemory && this.#processes === 0 && this.#used) await cgroup.resetOom();
    this.#used = true;
    const launch = await launcher.launch(
      oomScoreAdjust === undefined ? spec : { oomScoreAdjust, ...spec },
    );
    const executed = Promise.withResolvers<SpawnFailure | undefined>();
    const exited = Promise.withResolvers<ProcessExit>();
    // A health check writes elsewhere, and must not time out behind the service's output.
    const writesOutput = spec.stdout === undefined || spec.stderr === undefined;
    this.#processes++;
    this.#execs++;
    try {
      const owned = isDelegated && cgroup !== undefined ? ["own-cgroup", cgroup.track] : [];
      let pid: number | undefined;
      pid = await helper.exec(this.id, [...launch.settings, ...owned], {
        executed: (failure) => executed.resolve(failure),
        exited: (status) => {
          this.#processes--;
          this.#reportExit(writesOutput, () => exited.resolve(exitOf(status)), pid);
        },
      });
      return this.#running(pid, launch, executed.promise, exited.promise);
    } catch (error) {
      this.#processes--;
      await launch.finished?.();
      // If the sandbox could not be created, report that error instead.
      await this.#made;
      throw error;
    }
  }

  async signal(pid: number, signal: string, unhandled: UnhandledSignal = "kill"): Promise<void> {
    const number = signalNumber(signal);
    const helper = await this.#attached();
    // The helper kills a PID 1 that has no handler, so it must not deliver a signal that spares one.
    const isDirect =
      this.#signalsDirectly(helper, number) || (await this.#spares(pid, number, unhandled));
    if (isDirect && (await this.pids()).includes(pid)) sendSignal(pid, number);
    else await helper.request("signal", this.id, [String(pid), String(number)]);
  }

  async #spares(pid: number, number: number, unhandled: UnhandledSignal): Promise<boolean> {
    if (!this.#parts.launcher.runsImage) return false;
    if (unhandled === "kill" || number === signalNumber("SIGKILL")) return false;
    return unhandled === "discard" || runsPrograms(pid, await this.pids());
  }

  killTree(pid: number): Promise<void> {
    return killTree(this, pid);
  }

  async signalAll(signal: string): Promise<void> {
    const number = signalNumber(signal);
    const helper = await this.#attached();
    if (this.#signalsDirectly(helper, number)) {
      for (const pid of await this.pids()) sendSignal(pid, number);
    } else await helper.request("signal-all", this.id, [String(number)]);
  }

  /** A helper without `sigwait` would kill an init such as tini instead of signalling it. */
  #signalsDirectly(helper: Helper, number: number): boolean {
    const { runsImage = false } = this.#parts.launcher;
    return runsImage && !helper.has("sigwait") && number !== signalNumber("SIGKILL");
  }

  async pids(): Promise<readonly number[]> {
    const helper = await this.#attached();
    return (await helper.request("pids", this.id, [])).map(Number);
  }

  async lendUser(name: string, preferred: readonly number[]): Promise<number> {
    const helper = await this.#attached();
    const [uid] = await helper.request("account", this.id, [name, ...preferred.map(String)]);
    return Number(uid);
  }

  async watch(pid: number): Promise<Pick<RunningProcess, "pid" | "exited">> {
    const helper = await this.#attached();
    const exited = Promise.withResolvers<ProcessExit>();
    const events = {
      executed: () => {},
      exited: (status: number) => this.#reportExit(true, () => exited.resolve(exitOf(status))),
    };
    await helper.watch(this.id, pid, events);
    return { pid, exited: exited.promise };
  }

  async stats(): Promise<ResourceUsage> {
    const external = await this.#parts.launcher.external?.usage();
    if (external !== undefined) return external;
    const pids = await this.pids();
    return (await this.#parts.cgroup?.stats(pids)) ?? usageOf(pids);
  }

  /** True if a deletion has failed. */
  get halfDeleted(): boolean {
    return this.#halfDeleted;
  }

  delete(): Promise<void> {
    this.#deleted ??= this.#delete().catch((error: unknown) => {
      // So that a later call tries again.
      this.#deleted = undefined;
      this.#halfDeleted = true;
      throw error;
    });
    return this.#deleted;
  }

  async #delete(): Promise<void> {
    const { cgroup, launcher, release } = this.#parts;
    await this.#attaching?.catch(() => {});
    const helper = this.#helper;
    const made = await this.#made.then(
      () => true,
      () => false,
    );
    // Only now: the OOM watch starts when the sandbox has been created.
    cgroup?.unfollowOom();
    if (made && helper !== undefined && !helper.lost) {
      await helper.removeSandbox(this.id).catch((error: unknown) => {
        // An earlier call may already have removed it from the helper.
        const isGone = ContainerError.is(error) && error.code === "not-found";
        if (!helper.lost && !isGone) throw error;
      });
    }
    if (helper?.lost) await cgroup?.kill();
    await Promise.all([
      ...this.#heldExits,
      this.#output.delivered(),
      this.#notifications.delivered(),
    ]);
    await launcher.delete();
    const left = cgroup !== undefined && (helper?.lost === true || launcher.makesCgroups);
    if (left && !(await cgroup.remove())) {
      throw new ContainerError("busy", `processes of ${this.id} survive SIGKILL`);
    }
    await release(helper);
  }

  /** Reports an exit once the readers have what the process sent before it. */
  #reportExit(writesOutput: boolean, report: () => void, pid = 0): void {
    const messages = this.#notifications.delivered();
    const output = writesOutput ? this.#pipesRead() : undefined;
    const rest = this.#parts.launcher.exiting?.(pid);
    if (messages === undefined && output === undefined && rest === undefined) {
      report();
      return;
    }
    const held: Promise<void> = Promise.all([
      messages,
      output,
      rest?.then(() => this.#outputAfter()),
    ]).then(() => {
      this.#heldExits.delete(held);
      report();
    });
    this.#heldExits.add(held);
  }

  #pipesRead(): Promise<void> | undefined {
    const delivered = this.#output.delivered();
    if (this.#helper?.has("drain-at-exit") || !this.#output.mayHaveFilled) return delivered;
    return this.#outputAfter(delivered);
  }

  /** Resolves once the reader has what is in the pipes after `delivered`. */
  #outputAfter(delivered: Promise<void> | undefined = this.#output.delivered()): Promise<void> {
    // Reading returns the credit. The helper then reads each pipe in the turn after its first answer.
    const roundTrip = (): unknown => this.#helper?.request("pids", this.id, []).catch(() => {});
    return Promise.resolve(delivered)
      .then(roundTrip)
      .then(roundTrip)
      .then(() => this.#output.delivered());
  }

  #reportEmpty(): void {
    if (this.#heldExits.size === 0) {
      this.onEmpty?.();
      return;
    }
    const execs = this.#execs;
    void Promise.all(this.#heldExits).then(() => {
      // If a process was started meanwhile, the helper reports the next time that none is left.
      if (execs === this.#execs) this.onEmpty?.();
    });
  }

  #running(
    pid: number,
    launch: Launch,
    executed: Promise<SpawnFailure | undefined>,
    exited: Promise<ProcessExit>,
  ): RunningProcess {
    if (launch.explain === undefined) return { pid, executed, exited };
    const explained = executed.then((failure) =>
      failure ? launch.explain?.(failure) : launch.confirm?.(exited),
    );
    const ended = Promise.all([explained, exited]).then(
      // A process that was not executed exits with the failed step's code, not the runtime's.
      ([failure, exit]): ProcessExit =>
        failure === undefined ? exit : { type: "exited", code: failure.exitCode },
    );
    // Report the exit at once and clean up in the background. A failed cleanup is harmless, because
    // deleting the sandbox repeats it.
    void ended.then(async () => {
      // Read the OOM count first: in cgroup v1 it disappears with the cgroup that runc created.
      if (this.#parts.launcher.makesCgroups) await this.oomKilled();
      await launch.finished?.().catch(() => {});
    });
    return { pid, executed: explained, exited: ended };
  }

  async #attached(): Promise<Helper> {
    if (this.#deleted !== undefined) {
      throw new ContainerError("not-found", `sandbox ${this.id} was deleted`);
    }
    if (this.#helper !== undefined && !this.#helper.lost) return this.#helper;
    this.#attaching ??= this.#attachTo().finally(() => {
      this.#attaching = undefined;
    });
    return this.#attaching;
  }

  async #attachTo(): Promise<Helper> {
    const { cgroup, leased, namespaceGroup, notify, track } = this.#parts;
    const helper = await this.#parts.helper();
    this.#output.reset();
    const making = helper.addSandbox(
      this.id,
      {
        track: cgroup?.track ?? (track === "tree" ? "tree" : "none"),
        notify: notify ?? "",
        credit: OUTPUT_WINDOW_BYTES,
        clone: cgroup !== undefined && !cgroup.wasKilled,
        leased,
        namespaceGroup,
        accounting: cgroup?.accounting,
        limits: cgroup === undefined ? [] : [...cgroup.shared, ...cgroup.limits],
      },
      this.#events(),
    );
    this.#made = making.then((ignored) => this.#isMade(ignored));
    // The first `exec` reports the error, unless an earlier call does.
    this.#made.catch(() => {});
    this.#helper = helper;
    this.#notifications.open();
    return helper;
  }

  #isMade(ignored: readonly string[]): void {
    this.#parts.cgroup?.refuse(ignored);
    const { cgroup, launcher } = this.#parts;
    cgroup?.followOom(
      () => this.onOomKilled?.(),
      () => launcher.runsImage === true,
    );
  }

  #sent(id: string): SentDescriptor {
    const helper = this.#helper;
    let isOver = false;
    return {
      keep: async (name, untilHungUp) => {
        // Without cgroups, the next sandbox would have a different helper.
        if (this.#parts.track === "tree") {
          throw new ContainerError("resources", "the file descriptor store requires cgroups");
        }
        isOver = true;
        return (await helper?.keep(this.id, id, name, untilHungUp)) ?? false;
      },
      close: () => {
        if (!isOver) helper?.closeDescriptor(id);
        isOver = true;
      },
    };
  }

  #events(): SandboxEvents {
    return {
      output: (pid, stream, data) =>
        this.#output.push({ stream: stream === 1 ? "stdout" : "stderr", pid, data }),
      notify: (pid, data, descriptors) => {
        const sent = descriptors.map((id) => this.#sent(id));
        this.#notifications.push(pid, data, sent);
      },
      warning: (pid, step, message) => this.#parts.warn({ sandbox: this.id, pid, step, message }),
      // Run after the continuations of the earlier `exited` event.
      empty: () => queueMicrotask(() => this.#reportEmpty()),
      lost: () => {
        const killed = this.#parts.cgroup?.kill() ?? Promise.resolve();
        void killed.then(() => this.#reportEmpty());
      },
    };
  }
}
