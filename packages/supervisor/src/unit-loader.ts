import type { MachineSpecifiers } from "@flotilla/units";
import { type ForeignState, PLACEHOLDER_SERVICE } from "./adoption/foreign-state.js";
import type { HandoverWriter, KeptUnit } from "./adoption/handover-state.js";
import type { LoadedUnits } from "./loaded-units.js";
import type { Sandbox } from "./runtime.js";
import type { UnitContext } from "./unit.js";
import {
  type Definition,
  readDefinition,
  type UnitEntry,
  withoutContainers,
} from "./unit-entry.js";
import { makeUnit } from "./unit-kinds.js";

export interface UnitLoaderOptions {
  readonly units: LoadedUnits;
  readonly handover: HandoverWriter;
  readonly specifiers: MachineSpecifiers;
  /** Some hook may provide images. */
  readonly hasHooks: boolean;
  readonly contextOf: (entry: UnitEntry) => UnitContext;
}

/** Creates units from their files, and saves the definitions as handover state. */
export class UnitLoader {
  readonly #options: UnitLoaderOptions;

  constructor(options: UnitLoaderOptions) {
    this.#options = options;
  }

  read(name: string, content: string): Definition {
    const definition = readDefinition(name, content, this.#options.specifiers);
    if (this.#options.hasHooks) return definition;
    return withoutContainers(
      definition,
      "this supervisor does not support images; start it on a cluster",
    );
  }

  /** Adds or replaces a unit's definition. `ofTemplate` is set for a per-connection instance. */
  take(name: string, definition: Definition, loadedAt: number, ofTemplate?: string): UnitEntry {
    const { units, contextOf } = this.#options;
    const entry = units.put(name, definition, loadedAt, (made, usable) =>
      makeUnit(usable, contextOf(made)),
    );
    if (ofTemplate !== undefined) entry.ofTemplate = ofTemplate;
    this.#remember(entry);
    this.settleDevices(loadedAt);
    return entry;
  }

  /** Loads the device units that others refer to. Unloads and returns those no longer needed. */
  settleDevices(now: number): readonly string[] {
    const { units, contextOf } = this.#options;
    const { missing, needless } = units.changedDevices();
    for (const name of missing) {
      const entry = units.put(name, this.read(name, "[Unit]\n"), now, (made, usable) =>
        makeUnit(usable, contextOf(made)),
      );
      entry.isImplied = true;
    }
    for (const name of needless) {
      void units.managed(name)?.dispose();
      units.delete(name);
    }
    return needless;
  }

  /**
   * Adopts a unit with the definition it was running, then loads the newest one. A service whose
   * state or file this version cannot read resumes from `running`, inferred from its sandbox.
   */
  adopt(name: string, kept: KeptUnit, sandbox: Sandbox | undefined, running?: ForeignState): void {
    const { content, loadedAt, ofTemplate } = kept;
    const old = (kept.state as { readonly content?: string } | undefined)?.content ?? content;
    const own = this.read(name, old);
    const isForeign = running !== undefined && (kept.isUnreadable || own.model === undefined);
    const first = isForeign && !own.model ? this.read(name, PLACEHOLDER_SERVICE) : own;
    const state = isForeign ? running : kept.state;
    const entry = this.take(name, first, loadedAt, ofTemplate);
    if (state !== undefined) entry.managed?.adopt(state, sandbox);
    if (first.content !== content) this.take(name, this.read(name, content), loadedAt);
  }

  #remember({ name, definition, loadedAt, ofTemplate }: UnitEntry): void {
    const { content } = definition;
    this.#options.handover.unit(name, {
      content,
      loadedAt,
      ...(ofTemplate !== undefined && { ofTemplate }),
    });
  }
}
