import { strict as assert } from "node:assert";
import { rm } from "node:fs/promises";
import type { ExecCommand, ServiceSection } from "@flotilla/units";
import type { Clock } from "../clock.js";
import { stemOf } from "../container/container-spec.js";
import { withDockerDevices } from "../container/docker-defaults.js";
import { CONTAINER_COMMAND } from "../container/image-settings.js";
import { imageLimits } from "../container/isolation.js";
import type { AdoptedProcess, ProcessExit, ResourceUsage, Runtime, Sandbox } from "../runtime.js";
import { missedSettings } from "../settings/effects.js";
import type { UnitSettings } from "../settings/unit-settings.js";
import { withSandboxDevices } from "../slice/devices.js";
import { delegated, limitsIn, type SliceControl } from "../slice/limits.js";
import type { ExecOptions } from "../types.js";
import type { UnitContext } from "../unit.js";
import type { CleanupPath, CleanupPaths } from "./cleanup-paths.js";
import { type CommandSources, CommandSpecs } from "./command-specs.js";
import { Credentials, credentialCleanupPaths } from "./credentials.js";
import { runtimeCleanupPaths } from "./directories.js";
import { type NamespaceGroups, sharesNamespaces } from "./namespace-groups.js";
import { OutputLog } from "./output-log.js";
import { PrivateTmp } from "./private-tmp.js";
import { canProtect } from "./process-spec.js";
import { ProcessWatcher } from "./process-watcher.js";
import type { ServiceEvent, ServiceSnapshot, SpawnAction } from "./protocol.js";
import { runInSandbox } from "./run-in-sandbox.js";
import { mayUseRealTime } from "./scheduling.js";

export interface ActivationOptions extends CommandSources {
  readonly name: string;
  readonly cleanupPaths: CleanupPaths;
  readonly groups: NamespaceGroups;
  readonly clock: Clock;
  readonly log: UnitContext["log"];
  readonly logLines: UnitContext["logLines"];
  readonly roomInLog: UnitContext["roomInLog"];
  readonly post: (event: ServiceEvent) => void;
  /** The slices that it runs in, outermost first. */
  readonly slices: readonly SliceControl[];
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
  readonly #adopted = new Map<string, AdoptedProcess>();
  #sandbox: Sandbox | undefined;
  #specs: CommandSpecs | undefined;
  #processes: ProcessWatcher | undefined;
  /** The namespace group for its network, IPC and /tmp. */
  #group: string;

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
    const { image, devices } = this.#options.prepared?.() ?? {};
    const { isolation, engineImage } = image ?? {};
    // A Docker Engine has device rules of its own.
    const container = engineImage === undefined ? this.#options.container : undefined;
    const own = withSandboxDevices(service, settings);
    const control = withDockerDevices(own, container, settings, devices?.nodes);
    if (isolation?.notApplied.length) {
      this.#log(`Not applied from the image: ${isolation.notApplied.join(", ")}.`);
    }
    await this.#options.cleanupPaths.note(this.#cleanupPaths(false, true));
    const creating = runtime.create({
      id: name,
      notify: service.notifyAccess !== "none",
      ...(service.rootDirectory !== undefined && { rootDirectory: service.rootDirectory }),
      ...imageLimits(isolation),
      ...limitsIn(slices, control, contained),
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
    this.#listen(sandbox, false);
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
    this.#specs?.redefine(this.#options);
  }

  /** Adopts the sandbox of an earlier activation. */
  adopt(sandbox: Sandbox, saved: SavedActivation | undefined): void {
    for (const [pid, identifier] of saved?.identifiers ?? []) {
      this.#output.identify(pid, identifier);
    }
    if (saved?.group !== undefined) {
      this.#group = saved.group;
      this.#options.groups.put(this.#options.name, saved.group);
    }
    this.#listen(sandbox, true);
    // If a PID was reused, only the newest process counts.
    const byPid = new Map((sandbox.adopted ?? []).map((process) => [process.pid, process]));
    for (const process of byPid.values()) {
      this.#adopted.set(process.tag, process);
      this.#processes?.follow(process, this.#output.identifiers.get(process.pid) ?? "it");
    }
  }

  /** The processes in the sandbox, while there is one. */
  get processes(): ProcessWatcher | undefined {
    return this.#sandbox && this.#processes;
  }

  savedState(): SavedActivation {
    const { groups, invocationId, name } = this.#options;
    return {
      invocationId,
      identifiers: [...this.#output.identifiers],
      ...(groups.has(name) && { group: this.#group }),
    };
  }

  #listen(sandbox: Sandbox, isAdopted: boolean): void {
    const { clock, post, roomInLog } = this.#options;
    this.#sandbox = sandbox;
    this.#specs = new CommandSpecs(this.#options, this.#group, isAdopted);
    this.#processes = new ProcessWatcher({
      sandbox,
      clock,
      post,
      service: () => this.#options.service,
      log: (message) => this.#log(message),
    });
    sandbox.onOutput = (chunk) => {
      this.#output.push(chunk);
      return roomInLog();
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
    assert(sandbox && this.#specs, "an open activation");
    const tag = String(number);
    const adopted = this.#adopted.get(tag);
    if (adopted) return adopted.pid;
    const isContainer = command === CONTAINER_COMMAND;
    const { container, settings } = this.#options;
    const spec = await this.#specs.ofUnit(sandbox, section, command, snapshot);
    // The entrypoint is often a script with a generic name.
    const named = isContainer
      ? { ...command, path: container?.name ?? stemOf(settings.name) }
      : command;
    const running = await this.#output.during(named, () => sandbox.exec({ ...spec, tag }));
    this.#processes?.follow(running, spec.path, spec.waitsMs !== undefined);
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
    const spec = sandbox && (await this.#specs?.adHoc(sandbox, command, snapshot));
    return spec && runInSandbox(sandbox, spec, options);
  }

  async usage(): Promise<ResourceUsage | undefined> {
    return this.#sandbox?.stats().catch(() => undefined);
  }

  /** Detaches and leaves the processes running. The successor gets all output that is not in the journal. */
  async abandon(): Promise<void> {
    this.#processes?.close();
    const sandbox = this.#sandbox;
    await sandbox?.park?.();
    this.#output.flush((chunk) => sandbox?.unread?.(chunk) ?? false);
  }

  /** Kills the remaining processes, flushes partial lines and removes the sandbox. */
  async release(restarts: boolean): Promise<void> {
    this.#processes?.close();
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

  #log(message: string): void {
    this.#options.log({
      source: "supervisor",
      identifier: "supervisor",
      pid: process.pid,
      message,
    });
  }
}
