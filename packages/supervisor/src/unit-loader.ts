import type { MachineSpecifiers } from "@flotilla/units";
import type { LoadedUnits } from "./loaded-units.js";
import type { Sandbox } from "./runtime.js";
import { type ForeignState, PLACEHOLDER_SERVICE } from "./survival/foreign-state.js";
import type { KeptUnit, Remembrance } from "./survival/remembrance.js";
import type { UnitSurroundings } from "./unit.js";
import {
  type Definition,
  readDefinition,
  type UnitEntry,
  withoutContainers,
} from "./unit-entry.js";
import { makeUnit } from "./unit-kinds.js";

/** What loading needs of the supervisor. */
export interface UnitLoaderOptions {
  readonly units: LoadedUnits;
  readonly remembrance: Remembrance;
  readonly specifiers: MachineSpecifiers;
  /** Some hook may provide images. */
  readonly hasHooks: boolean;
  readonly surroundingsOf: (entry: UnitEntry) => UnitSurroundings;
}

/** Makes units of their files, and notes for a successor what they are made of. */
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

  /** The definition takes the place of the unit's last one. `ofTemplate`: it is made for a connection. */
  take(name: string, definition: Definition, loadedAt: number, ofTemplate?: string): UnitEntry {
    const { units, surroundingsOf } = this.#options;
    const entry = units.put(name, definition, loadedAt, (made, usable) =>
      makeUnit(usable, surroundingsOf(made)),
    );
    if (ofTemplate !== undefined) entry.ofTemplate = ofTemplate;
    this.#remember(entry);
    this.settleDevices(loadedAt);
    return entry;
  }

  /** Devices have units as soon as others name them. Gives those that are no more, as nobody does. */
  settleDevices(now: number): readonly string[] {
    const { units, surroundingsOf } = this.#options;
    const { missing, needless } = units.changedDevices();
    for (const name of missing) {
      const entry = units.put(name, this.read(name, "[Unit]\n"), now, (made, usable) =>
        makeUnit(usable, surroundingsOf(made)),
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
   * First on the definition that it runs on, then with the newest. A service whose state or file
   * this version cannot read goes on from `running`, which is what its sandbox shows.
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
    this.#options.remembrance.unit(name, {
      ...{ content, loadedAt },
      ...(ofTemplate !== undefined && { ofTemplate }),
    });
  }
}
