import { strict as assert } from "node:assert";
import { rm } from "node:fs/promises";
import type { ContainerSection, ExecCommand, PodSection, ServiceSection } from "@flotilla/units";
import type { Clock } from "../clock.js";
import { containerProcess, enteringProcess } from "../container/container-process.js";
import { stemOf } from "../container/container-spec.js";
import { CONTAINER_COMMAND } from "../container/image-settings.js";
import { imageLimits } from "../container/isolation.js";
import { POD_COMMAND, podProcess } from "../container/pod-process.js";
import { WrittenFiles } from "../preparation/files.js";
import type { Prepared } from "../preparation/hook.js";
import type {
  AdoptedProcess,
  ProcessExit,
  ProcessSpec,
  ResourceUsage,
  RunningProcess,
  Runtime,
  Sandbox,
} from "../runtime.js";
import { missedSettings } from "../settings/effects.js";
import type { UnitSettings } from "../settings/unit-settings.js";
import { withSandboxDevices } from "../slice/devices.js";
import { delegated, limitsIn, type SliceControl } from "../slice/limits.js";
import type { HandedListener } from "../socket/socket-unit.js";
import type { ExecOptions } from "../types.js";
import type { UnitContext } from "../unit.js";
import { type Account, accountOf } from "./account.js";
import type { CleanupPath, CleanupPaths } from "./cleanup-paths.js";
import { Credentials, credentialCleanupPaths } from "./credentials.js";
import { runtimeCleanupPaths } from "./directories.js";
import { guessMain, readPidFile } from "./main-process.js";
import { type NamespaceGroups, sharesNamespaces } from "./namespace-groups.js";
import { OutputLog } from "./output-log.js";
import { PrivateTmp } from "./private-tmp.js";
import { type CommandContext, canProtect, processSpec } from "./process-spec.js";
import type { ExecSection, ServiceEvent, ServiceSnapshot, SpawnAction } from "./protocol.js";
import { runInSandbox } from "./run-in-sandbox.js";
import { mayUseRealTime } from "./scheduling.js";

/** The polling interval for PID files and for processes that are not our children. */
const POLL_MS = 100;

/** The `executed` promise of a process that is already running. */
const EXECUTED: Promise<undefined> = Promise.resolve(undefined);

/** How long a signal waits for execve, so that the set-up before it does not swallow the signal. */
const EXECUTE_WAIT_MS = 1_000;

/** Stream settings for ad hoc commands, which do not get the service's sockets. */
const NO_STREAMS = { StandardInput: "null", StandardOutput: "null", StandardError: "null" };

type NotifyEvent = ServiceEvent & { readonly type: "notify" };

export interface ActivationOptions {
  readonly name: string;
  readonly service: ServiceSection;
  readonly settings: UnitSettings;
  readonly invocationId: string;
  readonly credentials: Credentials;
  readonly cleanupPaths: CleanupPaths;
  readonly groups: NamespaceGroups;
  readonly clock: Clock;
  readonly log: UnitContext["log"];
  readonly roomInLog: UnitContext["roomInLog"];
  readonly post: (event: ServiceEvent) => void;
  /** See `machineEnvironment` of `SupervisorOptions`. */
  readonly machineEnvironment?: Readonly<Record<string, string>> | undefined;
  /** The variables available to PassEnvironment=. */
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** Returns the variables that say what triggered the start. */
  readonly cause: () => Readonly<Record<string, string>>;
  /** Sockets that the service is started with. */
  readonly listeners: () => readonly HandedListener[];
  /** The slices that it runs in, outermost first. */
  readonly slices: readonly SliceControl[];
  /** Set for a container unit. Only its main process and `exec` run in the container. */
  readonly container?: ContainerSection | undefined;
  /** Set for a pod. Its main process holds the namespaces. */
  readonly pod?: PodSection | undefined;
  /** The results of the preparation hooks. */
  readonly prepared?: () => Prepared | undefined;
}

/** The saved state that a successor needs to adopt an activation's processes. */
export interface SavedActivation {
  readonly invocationId: string;
  /** The journal identifier of each process, by PID. */
  readonly identifiers: readonly (readonly [number, string])[];
  /** The namespace group whose private network, IPC and /tmp the service shares. */
  readonly group?: string;
}

/** One run of a service from its first command to its last: the sandbox and the processes in it. */
export class Activation {
  #options: ActivationOptions;
  /** The initial settings. Their directories must be cleaned up even if the definition changes. */
  readonly #firstSettings: UnitSettings;
  readonly #output: OutputLog;
  readonly #own = new Set<number>();
  readonly #adopted = new Map<string, AdoptedProcess>();
  readonly #starting = new Set<Promise<unknown>>();
  readonly #polls = new Set<() => void>();
  #sandbox: Sandbox | undefined;
  /** The namespace group for its network, IPC and /tmp. */
  #group: string;
  #account: Promise<Account> | undefined;
  /** Incremented when the sandbox becomes empty, to detect stale results of `pids`. */
  #emptied = 0;
  /** The notification being validated, if any. */
  #notified: Promise<void> | undefined;
  #released = false;
  #isAdopted = false;
  #files: Promise<WrittenFiles> | undefined;

  constructor(options: ActivationOptions) {
    this.#options = options;
    this.#firstSettings = options.settings;
    this.#output = new OutputLog(options);
    this.#group = options.invocationId;
  }

  /** Makes the sandbox. */
  async open(runtime: Runtime): Promise<void> {
    const { name, service, settings, slices, groups } = this.#options;
    const isShareable = sharesNamespaces(settings);
    if (isShareable) this.#group = groups.enter(name, this.#group);
    const contained = service.rootDirectory !== undefined;
    const ignored = missedSettings(settings, { protects: canProtect(), contained });
    if (ignored.length > 0) {
      this.#log(`Not enforced by this supervisor: ${ignored.join(", ")}.`);
    }
    const isolation = this.#options.prepared?.()?.image?.isolation;
    if (isolation?.notApplied.length) {
      this.#log(`Not applied from the image: ${isolation.notApplied.join(", ")}.`);
    }
    await this.#options.cleanupPaths.note(this.#cleanupPaths(false, true));
    const creating = runtime.create({
      id: name,
      notify: service.notifyAccess !== "none",
      ...(service.rootDirectory !== undefined && { rootDirectory: service.rootDirectory }),
      ...imageLimits(isolation),
      ...limitsIn(slices, withSandboxDevices(service, settings), contained),
      ...(!contained && delegated(service)),
      ...(settings.last("Service", "OOMPolicy") === "kill" && { oomKillsAll: true }),
      ...(mayUseRealTime(settings) && { realTime: true }),
      ...(isShareable && { namespaceGroup: this.#group }),
      ...(settings.last("X-Flotilla", "WhenCutOff") === "stop" && { leased: true }),
    });
    const sandbox = await creating.catch((error: unknown) => {
      // Do not clean up files that other units in the group still use.
      if (!groups.leave(name)) this.#group = this.#options.invocationId;
      throw error;
    });
    const unlimited = sandbox.ignoredLimits ?? [];
    if (unlimited.length > 0) {
      this.#log(
        `Running without limits that this machine cannot enforce: ${unlimited.join(", ")}.`,
      );
    }
    this.#listen(sandbox);
  }

  /** Applies new settings to later commands. The sandbox is unchanged. */
  redefine(service: ServiceSection, settings: UnitSettings): void {
    const { rootDirectory: _new, ...rest } = service;
    const { rootDirectory } = this.#options.service;
    const isIn = rootDirectory !== undefined && { rootDirectory };
    this.#options = {
      ...this.#options,
      service: { ...rest, ...isIn },
      settings,
      credentials: new Credentials(settings, true),
    };
    this.#account = undefined;
  }

  /** Adopts the sandbox of an earlier activation. */
  adopt(sandbox: Sandbox, saved: SavedActivation | undefined): void {
    this.#isAdopted = true;
    for (const [pid, identifier] of saved?.identifiers ?? []) {
      this.#output.identify(pid, identifier);
    }
    if (saved?.group !== undefined) {
      this.#group = saved.group;
      this.#options.groups.put(this.#options.name, saved.group);
    }
    this.#listen(sandbox);
    // If a PID was reused, only the newest process counts.
    const byPid = new Map((sandbox.adopted ?? []).map((process) => [process.pid, process]));
    for (const process of byPid.values()) {
      this.#adopted.set(process.tag, process);
      this.#follow(sandbox, process, this.#output.identifiers.get(process.pid) ?? "it");
    }
  }

  savedState(): SavedActivation {
    const { groups, invocationId, name } = this.#options;
    return {
      invocationId,
      identifiers: [...this.#output.identifiers],
      ...(groups.has(name) && { group: this.#group }),
    };
  }

  #listen(sandbox: Sandbox): void {
    this.#sandbox = sandbox;
    sandbox.onOutput = (chunk) => {
      this.#output.push(chunk);
      return this.#options.roomInLog();
    };
    sandbox.onNotify = (message, pid, descriptors) => {
      this.#notified = this.#notify(sandbox, { type: "notify", message, pid, descriptors });
      return this.#notified;
    };
    sandbox.onOomKilled = () => this.#options.post({ type: "oom-killed", isNew: true });
    sandbox.onEmpty = () => {
      this.#emptied += 1;
      this.#options.post({ type: "empty" });
    };
  }

  /**
   * Runs a command and resolves to its PID. Rejects if no process could be created. If an adopted
   * process has the same `number`, returns its PID instead.
   */
  async spawn(
    { section, command, number }: Pick<SpawnAction, "section" | "command" | "number">,
    snapshot: ServiceSnapshot,
  ): Promise<number> {
    const sandbox = this.#sandbox;
    assert(sandbox, "an open activation");
    const tag = String(number);
    const adopted = this.#adopted.get(tag);
    if (adopted) return adopted.pid;
    const isContainer = command === CONTAINER_COMMAND;
    const { container, pod, settings, prepared } = this.#options;
    const spec = isContainer
      ? await this.#containerSpec(sandbox)
      : pod && command === POD_COMMAND
        ? await podProcess(pod, settings, prepared?.())
        : await this.#specOf(sandbox, section, command, snapshot);
    // The entrypoint is often a script with a generic name.
    const named = isContainer
      ? { ...command, path: container?.name ?? stemOf(settings.name) }
      : command;
    const running = await this.#output.during(named, () => sandbox.exec({ ...spec, tag }));
    this.#follow(sandbox, running, spec.path, spec.waitsMs !== undefined);
    return running.pid;
  }

  /** Lets a Type=idle process stop waiting and execute. */
  async proceed(pid: number): Promise<void> {
    // It may have exited.
    await this.#sandbox?.signal(pid, "SIGCONT").catch(() => {});
  }

  /** Runs an ad hoc command in the service's sandbox. */
  async exec(
    command: ExecCommand,
    snapshot: ServiceSnapshot,
    options: ExecOptions,
  ): Promise<ProcessExit | undefined> {
    const sandbox = this.#sandbox;
    const { container, pod } = this.#options;
    // A pod has no file system of its own, so the command would run on the host.
    if (!sandbox || pod) return undefined;
    if (container) {
      if (snapshot.mainPid === 0) return undefined;
      return runInSandbox(
        sandbox,
        await enteringProcess(this.#options, container, command),
        options,
      );
    }
    const settings = this.#options.settings.with("Service", NO_STREAMS);
    const spec = await this.#specOf(sandbox, "ExecReload", command, snapshot, settings);
    return runInSandbox(sandbox, spec, options);
  }

  async #specOf(
    sandbox: Sandbox,
    section: ExecSection,
    command: ExecCommand,
    snapshot: ServiceSnapshot,
    settings = this.#options.settings,
  ): Promise<ProcessSpec> {
    const context = await this.#context(sandbox, settings, this.#options.prepared?.());
    // The hooks' variables and mounts are for the container. Its commands on the host get credentials.
    const onHost = this.#options.container && {
      preparedEnvironment: undefined,
      preparedFiles: async () => (await context.preparedFiles(undefined))?.withoutMounts(),
    };
    return processSpec({ ...context, ...onHost }, sandbox, section, command, snapshot);
  }

  async #containerSpec(sandbox: Sandbox): Promise<ProcessSpec> {
    const { container, settings } = this.#options;
    const prepared = this.#options.prepared?.();
    if (!container || !prepared?.image) throw new Error("its image has not been prepared");
    const context = await this.#context(sandbox, settings, prepared);
    return containerProcess(context, sandbox, container, { ...prepared, image: prepared.image });
  }

  async #context(
    sandbox: Sandbox,
    settings: UnitSettings,
    prepared: Prepared | undefined,
  ): Promise<CommandContext> {
    this.#account ??= accountOf(this.#options.service, settings, sandbox);
    const account = await this.#account;
    const privateTmp = new PrivateTmp(settings, this.#group);
    return {
      ...{ ...this.#options, settings, account, privateTmp },
      preparedEnvironment: prepared?.environment,
      preparedFiles: async (owner) => {
        if (!prepared?.files) return undefined;
        const isAdopted = this.#isAdopted;
        this.#files ??= WrittenFiles.write(prepared.files, settings, { owner, isAdopted });
        return this.#files;
      },
    };
  }

  /** Tracks a process. `isIdle` means that it may wait a long time before it executes. */
  #follow(sandbox: Sandbox, running: RunningProcess, path: string, isIdle = false): void {
    this.#own.add(running.pid);
    const over = (): unknown => this.#starting.delete(starting);
    const starting: Promise<unknown> = running.executed.then(over, over);
    if (!isIdle) this.#starting.add(starting);
    void this.#watch(sandbox, running, path);
  }

  /** Signals `pids`, or all processes if undefined. Ignores those that have exited. */
  async kill(pids: readonly number[] | undefined, signals: readonly string[]): Promise<void> {
    const sandbox = this.#sandbox;
    if (!sandbox) return;
    await this.#executed();
    // Send them concurrently; the runtime preserves the order.
    const sent = signals.flatMap((signal) =>
      pids ? pids.map((pid) => sandbox.signal(pid, signal)) : [sandbox.signalAll(signal)],
    );
    const listing = sandbox.pids().catch(() => undefined);
    await Promise.allSettled(sent);
    const left = await listing;
    if (left?.length === 0) this.#options.post({ type: "empty" });
  }

  /** Looks for the daemon of a forking service and reports it as `main-found`; see `find-main`. */
  findMain(pidFile: string | undefined, waits: boolean): void {
    const sandbox = this.#sandbox;
    assert(sandbox, "an open activation");
    const guesses = this.#options.settings.flag("Service", "GuessMainPID", true);
    this.#poll(async () => {
      const pids = await pidsOf(sandbox);
      let pid = 0;
      if (pidFile !== undefined) pid = await this.#readPidFile(pidFile, pids);
      else if (guesses) pid = await guessMain(pids);
      if (pid === 0 && waits && pids.length > 0) return false;
      this.#options.post({ type: "main-found", pid });
      return true;
    });
  }

  /** Watches for the exit of a main process that the supervisor did not spawn. */
  watchForeign(pid: number): void {
    const sandbox = this.#sandbox;
    if (!sandbox || this.#own.has(pid)) return;
    const watched = sandbox.watch?.(pid) ?? Promise.reject(new Error("not to be told"));
    void watched.then(
      (running) => {
        this.#own.add(pid);
        return this.#watch(sandbox, { ...running, executed: EXECUTED }, "it");
      },
      () => this.#pollForeign(sandbox, pid),
    );
  }

  /** Polls for the exit of another process's child, whose exit status is not available. */
  #pollForeign(sandbox: Sandbox, pid: number): void {
    this.#poll(async () => {
      const pids = await pidsOf(sandbox);
      if (pids.includes(pid)) return false;
      const populated = pids.length > 0;
      this.#exited(pid, { type: "exited", code: 0 }, { populated });
      return true;
    });
  }

  async pids(): Promise<readonly number[]> {
    return this.#sandbox ? pidsOf(this.#sandbox) : [];
  }

  async usage(): Promise<ResourceUsage | undefined> {
    return this.#sandbox?.stats().catch(() => undefined);
  }

  /** Detaches and leaves the processes running. */
  async abandon(): Promise<void> {
    this.#endPolls();
    this.#output.flush();
  }

  /** Kills the remaining processes, flushes partial lines and removes the sandbox. */
  async release(restarts: boolean): Promise<void> {
    this.#endPolls();
    const sandbox = this.#sandbox;
    this.#sandbox = undefined;
    // Leave first, so that no unit joins a group that is being removed.
    const wasLast = this.#options.groups.leave(this.#options.name);
    await sandbox?.delete().catch((error: Error) => {
      this.#log(`Failed to remove the sandbox: ${error.message}`);
    });
    this.#output.flush();
    const { pidFile, rootDirectory } = this.#options.service;
    // The PID file is now stale, which confuses some programs.
    if (pidFile && rootDirectory === undefined) await rm(pidFile, { force: true }).catch(() => {});
    await this.#options.cleanupPaths.remove(this.#cleanupPaths(restarts, wasLast), !restarts);
  }

  /** Returns the paths to clean up. `isLast` means that no other unit shares its /tmp. */
  #cleanupPaths(restarts: boolean, isLast: boolean): readonly CleanupPath[] {
    return [this.#firstSettings, this.#options.settings].flatMap((settings) => [
      ...runtimeCleanupPaths(settings, restarts),
      ...credentialCleanupPaths(settings),
      ...(isLast ? new PrivateTmp(settings, this.#group).cleanupPaths : []),
    ]);
  }

  #endPolls(): void {
    this.#released = true;
    for (const cancel of this.#polls) cancel();
    this.#polls.clear();
  }

  async #executed(): Promise<void> {
    if (this.#starting.size === 0) return;
    await new Promise<void>((resolve) => {
      const cancel = this.#options.clock.setTimer(EXECUTE_WAIT_MS, resolve);
      void Promise.allSettled(this.#starting).then(() => {
        cancel();
        resolve();
      });
    });
  }

  async #watch(sandbox: Sandbox, running: RunningProcess, path: string): Promise<void> {
    const exit = await this.#end(running, path);
    if (this.#released) return;
    // The process may exit cleanly even though the OOM killer killed one of its children.
    const oomKilled = await sandbox.oomKilled().catch(() => false);
    if (oomKilled) this.#options.post({ type: "oom-killed" });
    const emptiedBefore = this.#emptied;
    const left = await pidsOf(sandbox);
    const populated = this.#emptied === emptiedBefore && left.some((pid) => pid !== running.pid);
    const { pidFile } = this.#options.service;
    const named = pidFile && populated ? await this.#readPidFile(pidFile, left) : 0;
    const successor = named === running.pid || named === 0 ? undefined : named;
    this.#exited(running.pid, exit, { populated, successor });
  }

  /** A process that the runtime lost sight of counts as killed. */
  async #end(running: RunningProcess, path: string): Promise<ProcessExit> {
    try {
      const failure = await running.executed;
      if (!failure) {
        const address = this.#sandbox?.containerAddress;
        this.#options.post({ type: "executed", pid: running.pid, ...(address && { address }) });
        return await running.exited;
      }
      this.#log(`Failed at step ${failure.step} running ${path}: ${failure.message}`);
      return { type: "exited", code: failure.exitCode };
    } catch (error) {
      this.#log(`The runtime lost process ${running.pid}: ${(error as Error).message}`);
      return { type: "signaled", signal: "SIGKILL", coreDumped: false };
    }
  }

  #exited(
    pid: number,
    exit: ProcessExit,
    around: Pick<ServiceEvent & { type: "exited" }, "populated" | "successor">,
  ): void {
    this.#own.delete(pid);
    this.#options.post({ type: "exited", pid, exit, ...around });
  }

  /** Posts notifications in order. One with MAINPID= waits until that PID has been validated. */
  #notify(sandbox: Sandbox, event: NotifyEvent): Promise<void> | undefined {
    const before = this.#notified;
    const named = event.message["MAINPID"];
    if (before === undefined && (named === undefined || this.#own.has(Number(named)))) {
      this.#options.post(event);
      return undefined;
    }
    const emitted: Promise<void> = this.#emitChecked(sandbox, event, before).finally(() => {
      if (this.#notified === emitted) this.#notified = undefined;
    });
    return emitted;
  }

  async #emitChecked(
    sandbox: Sandbox,
    event: NotifyEvent,
    before: Promise<void> | undefined,
  ): Promise<void> {
    await before;
    const { MAINPID: named, ...rest } = event.message;
    const isOwn = named === undefined || (await pidsOf(sandbox)).includes(Number(named));
    if (!isOwn) this.#log(`New main PID ${named} does not belong to the service, ignoring.`);
    this.#options.post(isOwn ? event : { ...event, message: rest });
  }

  #readPidFile(pidFile: string, pids: readonly number[]): Promise<number> {
    return readPidFile(pidFile, this.#options.service.rootDirectory ?? "/", pids);
  }

  /** Calls `ask` now and every POLL_MS, until it returns true or the activation ends. */
  #poll(ask: () => Promise<boolean>): void {
    let cancelTimer = (): void => {};
    const cancel = (): void => cancelTimer();
    const turn = async (): Promise<void> => {
      if (this.#released || (await ask()) || this.#released) this.#polls.delete(cancel);
      else cancelTimer = this.#options.clock.setTimer(POLL_MS, () => void turn());
    };
    this.#polls.add(cancel);
    void turn();
  }

  #log(message: string): void {
    this.#options.log({
      source: "supervisor",
      identifier: "supervisor",
      pid: process.pid,
      message,
    });
  }
}

/** Returns no PIDs on error, so callers treat the processes as gone. */
async function pidsOf(sandbox: Sandbox): Promise<readonly number[]> {
  return sandbox.pids().catch(() => []);
}
