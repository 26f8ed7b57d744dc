import { join } from "node:path";
import { ContainerError, createRuntime, type LocalRuntime } from "@flotilla/container";
import { messageOf } from "@flotilla/internal";
import {
  createSupervisor,
  type EmergencyAction,
  type LocalSupervisor,
  SupervisorError,
  type UnitStatus,
} from "@flotilla/supervisor";
import { mangleUnitName, serviceNameOf } from "@flotilla/units";
import { CliError, Exit } from "../../errors.js";
import { spanOption } from "../../options/span-option.js";
import { DEFAULT_TARGET } from "./boot-targets.js";
import { refuseClusterValues } from "./cluster-values.js";
import { readUnitFolder, type UnitFolder } from "./folder.js";
import { refuseHostUnits } from "./host-units.js";
import { OrderedLines } from "./ordered-lines.js";
import { pulledIn } from "./pulled-in.js";

/** Options of `flotilla supervise`. */
export interface SuperviseOptions {
  readonly state: string;
  readonly untilIdle: boolean;
  readonly keep: string;
  readonly quiet: boolean;
}

type Print = (line: string) => void;

const NO_CONTAINERS = "flotilla supervise does not run container images";

function isOnlyFileOf(file: string, roots: readonly string[], folder: UnitFolder): boolean {
  return roots.includes(serviceNameOf(file)) && !holds(folder, serviceNameOf(file));
}

/**
 * Runs the named units of a directory, or all enabled ones, until SIGTERM or SIGINT, and then stops
 * them in order.
 *
 * SIGHUP reloads the directory: new units start, changes apply at a unit's next start, and removed
 * units are unloaded. Units that were already wanted are not started again, so a finished one does
 * not run twice.
 */
export async function supervise(
  directory: string,
  named: readonly string[],
  options: SuperviseOptions,
  print: Print,
): Promise<void> {
  const begun = Date.now();
  if (named.length === 0) refuseHostUnits(directory);
  const roots = named.length === 0 ? [DEFAULT_TARGET] : named.map((name) => mangleUnitName(name));
  const folder = await readUnitFolder(directory, roots);
  const [container] = folder.containers.filter(
    (file) => folder.units.size === 0 || named.includes(file) || isOnlyFileOf(file, roots, folder),
  );
  if (container !== undefined) {
    throw new CliError(`${container}: ${NO_CONTAINERS}`, {
      hint: `run it on a cluster: flotilla start ${container}`,
    });
  }
  if (folder.units.size === 0) {
    throw new CliError(`${directory} contains no unit files`, {
      hint: "add unit files, such as web.service",
    });
  }
  const absent = roots.filter((name) => !holds(folder, name));
  if (absent.length > 0) {
    throw new CliError(`${directory} has no ${absent.join(" and no ")}`, {
      hint: `list the available units with: ls ${directory}`,
    });
  }
  const ownNames = roots.map((name) => folder.aliases.get(name) ?? name);
  for (const name of pulledIn(new Map([...folder.targets, ...folder.units]), ownNames)) {
    refuseClusterValues(name, folder.units.get(name) ?? "");
  }
  const emergency = new Emergency(print);
  const { runtime, supervisor } = await openState(options, print, emergency);
  const run = new FolderRun(directory, roots, supervisor, options, print, begun);
  const signals = new Signals(() => run.reread());
  try {
    // Starting waits for oneshot units to finish, which must not delay the response to a signal.
    await Promise.race([run.begin(folder).then(() => run.done()), signals.ended, emergency.taken]);
  } finally {
    signals.close();
    if (emergency.isForced) await runtime[Symbol.asyncDispose]();
    await supervisor.shutdown();
    await run.printed();
  }
  const status = emergency.exitStatus ?? (options.untilIdle && run.failed ? 1 : 0);
  if (status !== 0) throw new Exit(status);
}

/** How long to wait for another process to release the state directory before printing a notice. */
const NOTICE_MS = 1_000;

async function openState(
  { state, keep }: SuperviseOptions,
  print: Print,
  emergency: Emergency,
): Promise<{ runtime: LocalRuntime; supervisor: LocalSupervisor }> {
  const adoptMs = spanOption("--keep", keep);
  let isLossLogged = false;
  const notice = setTimeout(
    () => print(`flotilla: waiting for another process to release ${state}`),
    NOTICE_MS,
  );
  try {
    const runtime = await createRuntime({ directory: join(state, "runtime"), adoptMs });
    const supervisor = await createSupervisor({
      runtime,
      directory: join(state, "state"),
      environment: process.env,
      onEmergencyAction: (action) => emergency.take(action),
      onJournalLoss: (_, error) => {
        // The cause affects all units, so print it once. Each journal records its loss when it is
        // writable again.
        if (!isLossLogged)
          print(
            `flotilla: cannot write unit output to the journal in ${state}: ${messageOf(error)}`,
          );
        isLossLogged = true;
      },
    }).catch(async (error: unknown) => {
      await runtime.detach();
      throw error;
    });
    return { runtime, supervisor };
  } catch (cause) {
    if (ContainerError.is(cause) && cause.code === "helper-unavailable") throw cause;
    const isUsed = ContainerError.is(cause) && cause.code === "in-use";
    throw new CliError(
      isUsed
        ? `another flotilla supervise uses ${state}`
        : `cannot use state directory ${state}: ${messageOf(cause)}`,
      { cause, hint: "choose another directory with --state DIR" },
    );
  } finally {
    clearTimeout(notice);
  }
}

function holds({ units, targets, aliases }: UnitFolder, name: string): boolean {
  return units.has(name) || targets.has(name) || aliases.has(name);
}

/** The exit status that asks a container manager for a restart (systemd-nspawn(1)). */
const REBOOT_STATUS = 133;

/**
 * Records the first action requested by FailureAction= or a similar key. It ends the run, but never
 * shuts down the machine.
 */
class Emergency {
  readonly #print: Print;
  #first: EmergencyAction | undefined;
  readonly #request = Promise.withResolvers<void>();
  /** Resolves when the first action is requested. */
  readonly taken = this.#request.promise;

  constructor(print: Print) {
    this.#print = print;
  }

  take(action: EmergencyAction): void {
    if (this.#first !== undefined) return;
    this.#first = action;
    this.#print(`flotilla: ${action.reason}: ${action.action}`);
    this.#request.resolve();
  }

  /** Whether units are killed instead of being stopped in order. */
  get isForced(): boolean {
    return /-(?:force|immediate)$/.test(this.#first?.action ?? "");
  }

  /** Undefined if no action was requested. */
  get exitStatus(): number | undefined {
    if (this.#first === undefined) return undefined;
    const { action, exitStatus = 0 } = this.#first;
    return action.startsWith("reboot") ? REBOOT_STATUS : exitStatus;
  }
}

/** Loads, starts and reloads the units of a directory, and prints their journals. */
class FolderRun {
  readonly #directory: string;
  /** The units that are started explicitly. All others start as dependencies. */
  readonly #roots: readonly string[];
  readonly #supervisor: LocalSupervisor;
  readonly #options: SuperviseOptions;
  readonly #print: Print;
  readonly #lines: OrderedLines;
  readonly #begun: number;
  readonly #followed = new Map<string, Promise<void>>();
  /** The units that should run, as of the last load. */
  #wanted: ReadonlySet<string> = new Set();
  /** Serializes loads of the directory. */
  #loading: Promise<unknown> = Promise.resolve();

  constructor(
    directory: string,
    roots: readonly string[],
    supervisor: LocalSupervisor,
    options: SuperviseOptions,
    print: Print,
    begun: number,
  ) {
    this.#directory = directory;
    this.#roots = roots;
    this.#supervisor = supervisor;
    this.#options = options;
    this.#print = print;
    this.#begun = begun;
    this.#lines = new OrderedLines(print);
  }

  /** Whether any unit is in the state `failed`. */
  get failed(): boolean {
    return this.#supervisor.list().some(({ active }) => active === "failed");
  }

  /**
   * Loads the directory and starts the roots: named units as on a booted machine, or all enabled
   * units in boot order.
   */
  async begin(folder: UnitFolder): Promise<void> {
    await this.#inTurn(() => this.#take(folder));
    await Promise.all(this.#rootsOf(folder).map((name) => this.#start(name)));
  }

  async reread(): Promise<void> {
    try {
      const wanted = await this.#inTurn(async () =>
        this.#take(await readUnitFolder(this.#directory, this.#roots)),
      );
      this.#print(`flotilla: reloaded ${this.#directory}`);
      await Promise.all(wanted.map((name) => this.#start(name)));
    } catch (error) {
      this.#print(`flotilla: cannot reload ${this.#directory}: ${messageOf(error)}`);
    }
  }

  #inTurn<T>(load: () => Promise<T>): Promise<T> {
    const loaded = this.#loading.then(load, load);
    this.#loading = loaded;
    return loaded;
  }

  #rootsOf({ aliases }: UnitFolder): readonly string[] {
    return this.#roots.map((name) => aliases.get(name) ?? name);
  }

  /**
   * Loads the directory's units and unloads all others. Returns the units that are newly wanted.
   */
  async #take(folder: UnitFolder): Promise<readonly string[]> {
    const { units, targets, missing } = folder;
    for (const { name, ofTemplate } of this.#supervisor.list()) {
      // A per-connection instance stays while its template exists, and goes when its connection
      // ends.
      const isThere = units.has(ofTemplate ?? name) || targets.has(name);
      if (!isThere) await this.#unload(name);
    }
    for (const name of missing) this.#print(`${name}: the file is missing or unreadable`);
    for (const name of folder.containers) this.#print(`${name} is skipped: ${NO_CONTAINERS}`);
    for (const [name, text] of units) {
      // Include the lines that an adopted unit wrote while no supervisor was running.
      if (this.#supervisor.content(name) === text) this.#follow(name, this.#begun);
      else await this.#load(name, text);
    }
    for (const [name, text] of targets) {
      if (this.#supervisor.content(name) !== text) await this.#supervisor.load(name, text);
      // Its journal says which units were skipped and why. The other targets log nothing useful.
      if (name === DEFAULT_TARGET) this.#follow(name, Date.now());
    }
    const before = this.#wanted;
    this.#wanted = pulledIn(new Map([...targets, ...units]), this.#rootsOf(folder));
    return [...this.#wanted].filter((name) => !before.has(name));
  }

  /**
   * With --until-idle, resolves once no unit is running or about to. Otherwise it never resolves.
   */
  async done(): Promise<void> {
    await new Promise<void>((resolve) => {
      if (!this.#options.untilIdle) return;
      const look = (): void => {
        if (this.#supervisor.list().every(isAtRest)) resolve();
      };
      // Check after the jobs triggered by the change have been queued.
      this.#supervisor.onChange(() => setImmediate(look));
      look();
    });
  }

  async #load(name: string, text: string): Promise<void> {
    try {
      refuseClusterValues(name, text);
      const { diagnostics } = await this.#supervisor.load(name, text);
      for (const { severity, message, span } of diagnostics) {
        if (severity !== "info") this.#print(`${name}:${span.start.line}: ${severity}: ${message}`);
      }
      this.#follow(name, Date.now());
    } catch (error) {
      this.#logFailure(name, error);
    }
  }

  /** A mount that is in use stays until the folder is read again. */
  async #unload(name: string): Promise<void> {
    try {
      await this.#supervisor.unload(name);
    } catch (error) {
      this.#logFailure(name, error);
    }
  }

  async #start(name: string): Promise<void> {
    try {
      const result = await this.#supervisor.start(name);
      if (result !== "done") this.#print(`${name}: start failed with result "${result}"`);
    } catch (error) {
      this.#logFailure(name, error);
    }
  }

  /**
   * Prints the error of an operation on a unit. Rethrows if the supervisor has stopped, because all
   * further operations would fail.
   */
  #logFailure(name: string, error: unknown): void {
    if (SupervisorError.is(error) && error.code === "stopped") throw error;
    this.#print(`${name}: ${messageOf(error)}`);
  }

  /** Prints a unit's journal from `sinceMs` on. */
  #follow(name: string, sinceMs: number): void {
    if (this.#options.quiet || this.#followed.has(name)) return;
    const over = (): unknown => this.#followed.delete(name);
    this.#followed.set(name, this.#printJournal(name, sinceMs).finally(over));
  }

  /** Resolves when all output has been printed. The units must have stopped. */
  async printed(): Promise<void> {
    await Promise.allSettled(this.#followed.values());
    this.#lines.flush();
  }

  async #printJournal(name: string, sinceMs: number): Promise<void> {
    const entries = this.#supervisor.journal(name, { follow: true, sinceMs });
    for await (const { identifier, pid, message, source, timestamp } of entries) {
      const who = source === "supervisor" ? name : `${name} ${identifier}[${pid}]`;
      this.#lines.add(timestamp, `${who}: ${message}`);
    }
  }
}

/**
 * Whether a unit is idle. Targets, slices, devices, mounts, swaps and exited services run no
 * process.
 */
function isAtRest({ name, active, sub, willRestart }: UnitStatus): boolean {
  if (/\.(?:target|slice|device)$/.test(name)) return true;
  if (active === "active") return ["exited", "mounted", "active"].includes(sub);
  return (active === "inactive" || active === "failed") && willRestart !== true;
}

/** Handles SIGTERM and SIGINT, which end the run, and SIGHUP, which reloads the directory. */
class Signals {
  readonly #listeners: [NodeJS.Signals, () => void][] = [];
  /** Resolves on the first SIGTERM or SIGINT. */
  readonly ended: Promise<void>;

  constructor(reread: () => Promise<void>) {
    this.ended = new Promise((resolve) => {
      this.#on("SIGTERM", resolve);
      this.#on("SIGINT", resolve);
    });
    this.#on("SIGHUP", () => void reread());
  }

  close(): void {
    for (const [signal, listener] of this.#listeners) process.off(signal, listener);
  }

  #on(signal: NodeJS.Signals, listener: () => void): void {
    process.on(signal, listener);
    this.#listeners.push([signal, listener]);
  }
}
