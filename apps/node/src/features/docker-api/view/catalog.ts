import type { VolumeInfo } from "@flotilla/client";
import type { UnitSnapshot } from "@flotilla/client/internal/docker";
import { sleep } from "@flotilla/internal";
import { unitStatus } from "../../../agent/host/unit-status.js";
import { UnitReader } from "../../../api/unit-info.js";
import type { StateRecord } from "../../../state/records.js";
import type { FeatureContext, RunningParts } from "../../feature.js";
import type { Images } from "../../images/index.js";
import type { Ownership } from "../../projects/index.js";
import { CONTAINER_TOPICS } from "../followers.js";
import { type Entry, type EntrySource, entriesOf } from "./entries.js";
import { EventLog } from "./event-log.js";
import { changesBetween } from "./events.js";
import { ImageConfigs } from "./image-configs.js";
import { volumeCopies } from "./volume-copies.js";

/** The parts of the daemon that {@link Catalog} reads. */
export interface CatalogOptions
  extends Pick<FeatureContext, "view" | "models" | "directory" | "machineId">,
    Pick<RunningParts, "units" | "presence"> {
  readonly ownership: Ownership;
  readonly images: Pick<Images, "configOf">;
}

interface Described {
  /** The records that the entries were made from. They are compared by identity. */
  readonly inputs: readonly unknown[];
  readonly entries: readonly Entry[];
}

/** How long a worker waits for the records of other machines' containers, in milliseconds. */
const INCLUDE_MS = 3_000;
/** A wait looks again after this long, even if nothing has changed. */
const LOOK_MS = 1_000;

/** The cluster's containers as Docker would show them, and their changes as events. */
export class Catalog {
  readonly events: EventLog = new EventLog();
  readonly #options: CatalogOptions;
  readonly #source: EntrySource;
  readonly #images: ImageConfigs;
  readonly #described = new Map<string, Described>();
  readonly #waiting = new Set<AbortController>();
  readonly #unsubscribe: readonly (() => void)[];
  readonly #ready: Promise<void>;
  #entries: ReadonlyMap<string, Entry> = new Map();
  #volumes: { readonly version: number; readonly copies: VolumeInfo[] } | undefined;
  #pending: NodeJS.Immediate | undefined;
  #isAnnouncing = false;

  constructor(options: CatalogOptions) {
    const { view, models, ownership, units, images } = options;
    const changed = (): void => {
      this.#pending ??= setImmediate(() => this.#update());
    };
    this.#options = options;
    this.#images = new ImageConfigs(images, changed);
    this.#source = {
      view,
      models,
      ownership,
      reader: new UnitReader(view, models, { reason: () => undefined }),
      images: this.#images,
      volumes: () => this.#volumeCopies(),
      unpublished: (unit, machine) => this.#unpublished(unit, machine),
    };
    this.#unsubscribe = [view.onChange(changed), units.supervisor.onChange(changed)];
    this.#ready = this.#fill();
  }

  /** Returns all containers by ID, newest first. */
  async read(): Promise<ReadonlyMap<string, Entry>> {
    await this.#ready;
    if (this.#pending) this.#update();
    await this.#images.settled();
    if (this.#pending) this.#update();
    return this.#entries;
  }

  /** Returns a container as it was at the last change. */
  peek(id: string): Entry | undefined {
    return this.#entries.get(id);
  }

  /** Waits until a container passes a test, or is gone. Rejects if the signal aborts. */
  async until(id: string, test: (entry: Entry) => boolean, signal: AbortSignal): Promise<void> {
    for (let entry = this.peek(id); entry && !test(entry); entry = this.peek(id)) {
      await this.#nextChange(signal);
      signal.throwIfAborted();
    }
  }

  /** Yields a unit with its states: at once, after each change, and at least once a second. */
  async *watch(name: string): AsyncGenerator<UnitSnapshot> {
    const { reader } = this.#source;
    for (;;) {
      const unit = reader.info(name);
      yield { units: unit ? [unit] : [], states: reader.states(name) };
      await this.#nextChange();
    }
  }

  close(): void {
    for (const stop of this.#unsubscribe) stop();
    clearImmediate(this.#pending);
    this.#images.close();
    this.#options.view.include("docker-api", []);
  }

  async #nextChange(signal?: AbortSignal): Promise<void> {
    const changed = new AbortController();
    this.#waiting.add(changed);
    await sleep(LOOK_MS, signal ? AbortSignal.any([signal, changed.signal]) : changed.signal);
    this.#waiting.delete(changed);
  }

  /** The containers that exist already are no news. */
  async #fill(): Promise<void> {
    const { view } = this.#options;
    const deadline = performance.now() + INCLUDE_MS;
    const isWhole = (): boolean => view.include("docker-api", CONTAINER_TOPICS) || !view.connected;
    while (!isWhole() && performance.now() < deadline) await this.#nextChange();
    this.#update();
    this.#isAnnouncing = true;
  }

  #update(): void {
    clearImmediate(this.#pending);
    this.#pending = undefined;
    const { units } = this.#options.view;
    const gone = [...this.#described.keys()].filter((name) => !units.has(name));
    let hasChanged = false;
    for (const name of [...gone, ...units.keys()]) hasChanged = this.#describe(name) || hasChanged;
    if (hasChanged) {
      const all = [...this.#described.values()].flatMap(({ entries }) => entries);
      all.sort((a, b) => b.createdAt - a.createdAt);
      this.#entries = new Map(all.map((entry) => [entry.details.id, entry]));
      this.#images.keepOnly(new Set(all.map(({ details }) => details.digest)));
    }
    for (const waiter of this.#waiting) waiter.abort();
  }

  /** Returns whether a unit's containers may have changed. */
  #describe(name: string): boolean {
    const { inputs: known = [], entries: before = [] } = this.#described.get(name) ?? {};
    const inputs = this.#inputsOf(name, before);
    if (inputs.length === known.length && inputs.every((one, at) => one === known[at]))
      return false;
    const entries = entriesOf(name, before, this.#source);
    if (!this.#options.view.units.has(name)) this.#described.delete(name);
    else this.#described.set(name, { inputs: this.#inputsOf(name, entries), entries });
    if (this.#isAnnouncing) this.events.add(changesBetween(before, entries));
    return before.length + entries.length > 0;
  }

  #inputsOf(name: string, entries: readonly Entry[]): unknown[] {
    const { view } = this.#options;
    const { units, desired, schedule, finished, states, records } = view;
    const inputs: unknown[] = [units, desired, schedule, finished].map((kind) => kind.get(name));
    inputs.push(...(states.get(name)?.values() ?? []));
    for (const { machine = "", details } of entries) {
      inputs.push(
        view.versionOf("volume", "volumeCopy", "owner"),
        records.declaration.get(details.project ?? ""),
      );
      const attachment = records.attachment.get(`${details.unit.pod ?? name}/${machine}`);
      inputs.push(attachment, this.#images.get(details.digest), this.#unpublished(name, machine));
    }
    return inputs;
  }

  #volumeCopies(): VolumeInfo[] {
    const version = this.#options.view.versionOf("volume", "volumeCopy");
    if (this.#volumes?.version !== version) {
      this.#volumes = { version, copies: volumeCopies(this.#options) };
    }
    return this.#volumes.copies;
  }

  /** Without a quorum the view keeps the last published states, while containers go on restarting. */
  #unpublished(name: string, machine: string): Partial<StateRecord> | undefined {
    const { machineId, presence, units } = this.#options;
    if (machine !== machineId || presence.validMs > 0) return undefined;
    const [status, container] = [unitStatus(units.supervisor, name), units.containerOf(name)];
    if (status === undefined || container === undefined) return undefined;
    const { active, sub, mainPid, restarts, stateChangedAt: changedAt } = status;
    const settingUp = status.isSettingUp === true;
    return { active, sub, mainPid, restarts, changedAt, settingUp, container };
  }
}
