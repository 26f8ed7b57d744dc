import { readdir, readFile, readlink, rm, symlink } from "node:fs/promises";
import { join } from "node:path";
import { abortable } from "@flotilla/internal";
import { makeDirectories, replaceFile } from "@flotilla/internal/node";
import type { MachineSpecifiers } from "@flotilla/units";
import { SupervisorError, stillInUse } from "../errors.js";
import { inverseOf, type Relation, STOPPED_WITH } from "../jobs/relations.js";
import type { LocalSupervisor } from "../local-supervisor.js";
import type { JobOptions, JobResult, JournalEntry, JournalOptions, UnitStatus } from "../types.js";
import { assertUnitName, readDefinition } from "../unit-entry.js";
import { type Signal, SystemdBus } from "./bus.js";
import { FinishedJobs } from "./finished-jobs.js";
import { readSystemdJournal } from "./journalctl.js";
import { type Properties, statusFrom } from "./unit-properties.js";

/** Where systemd looks for units that last until the machine restarts. */
const RUNTIME_UNITS = "/run/systemd/system";
const DIRECTORY = "/run/flotilla/units";
const BUS = "/run/dbus/system_bus_socket";

/** Options for {@link connectSystemd}. The defaults use the host's systemd, as root. */
export interface SystemdOptions {
  /** Where unit files are kept; systemd is given links to them. Default `/run/flotilla/units`. */
  readonly directory?: string;
  /** The bus, such as `unix:path=/run/dbus/system_bus_socket`, the default. */
  readonly busAddress?: string;
  /** The path at which that systemd's root directory is visible. Default `/`. */
  readonly root?: string;
  /** Specifier values, used only for diagnostics. */
  readonly specifiers?: MachineSpecifiers;
}

const TEMPLATE: Properties = { LoadState: "loaded", ActiveState: "inactive", SubState: "dead" };

/**
 * A property read in progress, with the changes signalled meanwhile. They override the reply:
 * either they are newer, or further signals will follow.
 */
interface Reading {
  readonly path: string;
  readonly signalled: Record<string, unknown>;
}

interface KnownUnit {
  readonly name: string;
  /** The unit's D-Bus object path; a template has none. */
  readonly path: string | undefined;
  readonly content: string;
  readonly diagnostics: UnitStatus["diagnostics"];
  properties: Properties;
}

/**
 * Connects to the host's systemd and returns it as a supervisor. Units are loaded, started and
 * watched over D-Bus, and use systemd's journal. Units left in the same `directory` by an earlier
 * connection are adopted, whether running or not. It needs the package `dbus-native` and, for the
 * journal, journalctl(1). If the bus disconnects, every call rejects; the units keep running and a
 * new connection adopts them.
 *
 * @example
 * ```ts
 * const supervisor = await connectSystemd();
 * await supervisor.load("hello.service", "[Service]\nExecStart=/bin/echo hello\n");
 * await supervisor.start("hello.service"); // "done"
 * await supervisor.detach(); // leaves the units to systemd; shutdown() would stop and remove them
 * ```
 */
export async function connectSystemd(options: SystemdOptions = {}): Promise<LocalSupervisor> {
  const supervisor = new SystemdSupervisor(options);
  await supervisor.connect();
  return supervisor;
}

class SystemdSupervisor implements LocalSupervisor {
  readonly #options: SystemdOptions;
  readonly #directory: string;
  readonly #root: string;
  readonly #units = new Map<string, KnownUnit>();
  readonly #names = new Map<string, string>();
  readonly #jobs = new FinishedJobs();
  readonly #listeners = new Set<(status: UnitStatus) => void>();
  readonly #readings = new Set<Reading>();
  #bus: SystemdBus | undefined;
  /** A queued daemon reload, shared by all callers until it begins. */
  #nextReload: Promise<void> | undefined;
  #reloading: Promise<void> = Promise.resolve();

  constructor(options: SystemdOptions) {
    this.#options = options;
    this.#directory = options.directory ?? DIRECTORY;
    this.#root = options.root ?? "/";
  }

  async connect(): Promise<void> {
    const address = this.#options.busAddress ?? `unix:path=${join(this.#root, BUS)}`;
    this.#bus = await SystemdBus.connect(
      address,
      (signal) => this.#take(signal),
      (error) => this.#jobs.close(error),
    );
    await makeDirectories(this.#file(""));
    await makeDirectories(join(this.#root, RUNTIME_UNITS));
    for (const name of await readdir(this.#file(""))) {
      await this.#register(name, await readFile(this.#file(name), "utf8"));
    }
  }

  async load(name: string, content: string): Promise<UnitStatus> {
    assertUnitName(name);
    const { model: read } = readDefinition(name.replace("@.", "@1."), content, {});
    if (read?.container ?? read?.pod) {
      const message = `${name} is a container unit, which systemd cannot run; use a cluster or Podman's Quadlet`;
      throw new SupervisorError("unsupported", message);
    }
    await makeDirectories(this.#file(""));
    await this.#link(name);
    // systemd ignores dotfiles, so it never sees a partial file.
    const temporary = this.#file(`.${name}`);
    await replaceFile(this.#file(name), content, { mode: 0o666, temporary, isDurable: false });
    await this.#reload();
    return this.#status(await this.#register(name, content));
  }

  async unload(name: string): Promise<void> {
    const unit = this.#units.get(name);
    if (!unit) return;
    const stopped = isUp(unit) ? this.#job("StopUnit", name) : undefined;
    const result = await stopped?.catch(() => "canceled");
    if (/\.(?:mount|swap)$/.test(name) && result === "failed") throw stillInUse(name);
    await this.#remove(unit);
    await this.#reload();
  }

  start(name: string, options?: JobOptions): Promise<JobResult> {
    return this.#job("StartUnit", name, options);
  }

  stop(name: string, options?: JobOptions): Promise<JobResult> {
    return this.#job("StopUnit", name, options);
  }

  restart(name: string, options?: JobOptions): Promise<JobResult> {
    return this.#job("RestartUnit", name, options);
  }

  reload(name: string, options?: JobOptions): Promise<JobResult> {
    return this.#job("ReloadUnit", name, options);
  }

  isolate(name: string, options?: { readonly signal?: AbortSignal }): Promise<JobResult> {
    return this.#job("StartUnit", name, { ...options, mode: "isolate" });
  }

  resetFailed(name: string): void {
    this.#find(name);
    // The request is asynchronous; its effect is reported as a state change.
    void this.#connected.manager("ResetFailedUnit", "s", name).catch(() => {});
  }

  async status(name: string): Promise<UnitStatus | undefined> {
    const unit = this.#units.get(name);
    if (!unit) return undefined;
    unit.properties = await this.#propertiesOf(unit.path, name);
    return this.#status(unit);
  }

  async exec(name: string): Promise<undefined> {
    throw new SupervisorError(
      "unsupported",
      `running commands inside ${name} is not supported with systemd`,
    );
  }

  content(name: string): string | undefined {
    return this.#units.get(name)?.content;
  }

  stopsWith(name: string): readonly string[] {
    // Check both directions: one unit's properties may have been read before the other loaded.
    const names = ({ properties }: KnownUnit, relation: Relation, other: string): boolean => {
      const property = relation.replace(/^./, (letter) => letter.toUpperCase());
      return (properties[property] as readonly string[] | undefined)?.includes(other) ?? false;
    };
    const unit = this.#units.get(name);
    if (!unit) return [];
    return [...this.#units.values()]
      .filter((other) =>
        STOPPED_WITH.some(
          (relation) =>
            names(unit, relation, other.name) || names(other, inverseOf(relation), name),
        ),
      )
      .map((other) => other.name);
  }

  list(): readonly UnitStatus[] {
    return [...this.#units.values()].map((unit) => {
      const { memoryBytes: _memory, tasks: _tasks, cpuUsec: _cpu, ...status } = this.#status(unit);
      return status;
    });
  }

  journal(name: string, options: JournalOptions = {}): AsyncIterable<JournalEntry> {
    assertUnitName(name);
    const elsewhere = this.#root === "/" ? undefined : join(this.#root, "run/log/journal");
    return readSystemdJournal(name, options, elsewhere);
  }

  onChange(listener: (status: UnitStatus) => void): () => void {
    const own = (status: UnitStatus): void => listener(status);
    this.#listeners.add(own);
    return () => {
      this.#listeners.delete(own);
    };
  }

  async shutdown(): Promise<void> {
    if (!this.#bus) return;
    const units = [...this.#units.values()];
    const up = units.filter(isUp);
    await Promise.allSettled(up.map(({ name }) => this.#job("StopUnit", name)));
    for (const unit of units) await this.#remove(unit);
    await this.#reload();
    await this.detach();
  }

  async detach(): Promise<void> {
    this.#listeners.clear();
    await this.#bus?.close();
    this.#bus = undefined;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.shutdown();
  }

  // ── units ─────────────────────────────────────────────────────────────────────────────────────

  get #connected(): SystemdBus {
    if (!this.#bus) throw new SupervisorError("stopped", "The connection to systemd was closed");
    return this.#bus;
  }

  #find(name: string): KnownUnit {
    const unit = this.#units.get(name);
    if (!unit) throw new SupervisorError("not-found", `Unit ${name} is not loaded`);
    return unit;
  }

  #file(name: string): string {
    return join(this.#root, this.#directory, name);
  }

  #linkOf(name: string): string {
    return join(this.#root, RUNTIME_UNITS, name);
  }

  /** Links the unit file into systemd's directory. Throws `conflict` if the name is taken. */
  async #link(name: string): Promise<void> {
    try {
      await symlink(join(this.#directory, name), this.#linkOf(name));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "EEXIST") throw error;
      if (await this.#isOwnLink(name)) return;
      const message = `${join(RUNTIME_UNITS, name)} already exists and does not belong to ${this.#directory}`;
      throw new SupervisorError("conflict", message);
    }
  }

  async #isOwnLink(name: string): Promise<boolean> {
    const target = await readlink(this.#linkOf(name)).catch(() => undefined);
    return target === join(this.#directory, name);
  }

  async #register(name: string, content: string): Promise<KnownUnit> {
    const { diagnostics } = readDefinition(name, content, this.#options.specifiers ?? {});
    // systemd has unit objects only for instances, not templates.
    const path = name.includes("@.")
      ? undefined
      : await this.#connected.manager<string>("LoadUnit", "s", name);
    const properties = await this.#propertiesOf(path, name);
    const unit: KnownUnit = { name, path, content, diagnostics, properties };
    this.#units.set(name, unit);
    if (path !== undefined) this.#names.set(path, name);
    return unit;
  }

  async #propertiesOf(path: string | undefined, name: string): Promise<Properties> {
    if (path === undefined) return TEMPLATE;
    const kind = name.slice(name.lastIndexOf(".") + 1);
    const own = `${kind[0]?.toUpperCase()}${kind.slice(1)}`;
    const bus = this.#connected;
    const reading: Reading = { path, signalled: {} };
    this.#readings.add(reading);
    try {
      const both = [bus.properties(path, own), bus.properties(path, "Unit")];
      const [special, common] = await Promise.all(both);
      return { ...special, ...common, ...reading.signalled };
    } finally {
      this.#readings.delete(reading);
    }
  }

  async #remove({ name, path }: KnownUnit): Promise<void> {
    this.#units.delete(name);
    if (path !== undefined) this.#names.delete(path);
    if (await this.#isOwnLink(name)) await rm(this.#linkOf(name), { force: true });
    await rm(this.#file(name), { force: true });
    // Otherwise systemd would keep a failed unit in memory.
    await this.#connected.manager("ResetFailedUnit", "s", name).catch(() => {});
  }

  /** Runs a daemon reload. One reload covers all changes made before it begins. */
  #reload(): Promise<void> {
    this.#nextReload ??= this.#reloading
      .catch(() => {})
      .then(() => {
        this.#nextReload = undefined;
        this.#reloading = this.#connected.manager("Reload");
        return this.#reloading;
      });
    return this.#nextReload;
  }

  #status({ name, properties, diagnostics }: KnownUnit): UnitStatus {
    return statusFrom(name, properties, diagnostics);
  }

  // ── jobs and signals ──────────────────────────────────────────────────────────────────────────

  async #job(
    method: string,
    name: string,
    { signal, mode = "replace" }: JobOptions = {},
  ): Promise<JobResult> {
    this.#find(name);
    signal?.throwIfAborted();
    try {
      const job = await this.#connected.manager<string>(method, "ss", name, mode);
      return await abortable(this.#jobs.result(job), signal);
    } catch (error) {
      // The unit itself is loaded, so the missing unit is a dependency.
      if (SupervisorError.is(error) && error.code === "not-found") return "missing";
      throw error;
    }
  }

  #take({ path, member, body }: Signal): void {
    if (member === "JobRemoved") {
      const [, job, , result] = body;
      this.#jobs.finish(String(job), String(result));
    } else if (member === "PropertiesChanged") {
      const unit = this.#units.get(this.#names.get(path) ?? "");
      const [kind, changed] = body;
      for (const reading of this.#readings) {
        if (reading.path === path) Object.assign(reading.signalled, changed);
      }
      if (unit) this.#changed(unit, String(kind), changed as Properties);
    }
  }

  /** systemd signals type-specific properties first, so the status is complete after `Unit`. */
  #changed(unit: KnownUnit, kind: string, changed: Properties): void {
    const before = unit.properties;
    unit.properties = { ...before, ...changed };
    const isNew = ["ActiveState", "SubState"].some((key) => before[key] !== unit.properties[key]);
    if (!kind.endsWith(".Unit") || !isNew) return;
    const status = this.#status(unit);
    for (const listener of this.#listeners) listener(status);
  }
}

function isUp({ properties }: KnownUnit): boolean {
  return properties["ActiveState"] !== "inactive" && properties["ActiveState"] !== "failed";
}
