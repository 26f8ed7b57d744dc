import { UnitsError, unescapeUnitName } from "@flotilla/units";
import { changeOf, stateOf } from "../target-unit.js";
import type { ActiveState } from "../types.js";
import type { ManagedUnit, UnitContext, UnitDefinition, UnitState } from "../unit.js";

/**
 * A device unit (systemd.device(5)). It is active while its path under /dev or /sys exists,
 * whatever created it. Jobs only wait for the path to appear or disappear.
 */
export class DeviceUnit implements ManagedUnit {
  readonly name: string;
  readonly #context: UnitContext;
  readonly #path: string;
  readonly #unwatchTable: () => void;
  #isPresent: boolean;
  #stateChangedAt = 0;

  constructor({ model }: UnitDefinition, context: UnitContext) {
    this.name = model.name.name;
    this.#context = context;
    this.#path = pathOf(model.name.prefix);
    const { devices } = context.tables;
    this.#isPresent = devices.has(this.#path);
    this.#unwatchTable = devices.add((has) => this.#setPresent(has(this.#path)));
  }

  get active(): ActiveState {
    return this.#isPresent ? "active" : "inactive";
  }

  get state(): UnitState {
    return stateOf(this.#isPresent ? "plugged" : "dead", this.#stateChangedAt);
  }

  start(accepted: () => void): void {
    accepted();
    this.#setPresent(this.#context.tables.devices.has(this.#path));
  }

  stop(accepted: () => void): void {
    this.start(accepted);
  }

  reload(accepted: () => void): void {
    accepted();
    this.#reportChange(this.active);
  }

  resetFailed(): void {}

  replace(): void {}

  adopt(): void {}

  async usage(): Promise<undefined> {}

  async dispose(): Promise<void> {
    this.#unwatchTable();
  }

  async abandon(): Promise<void> {
    this.#unwatchTable();
  }

  #setPresent(isPresent: boolean): void {
    if (isPresent === this.#isPresent) return;
    const before = this.active;
    this.#isPresent = isPresent;
    this.#stateChangedAt = this.#context.clock.now();
    this.#reportChange(before);
  }

  #reportChange(before: ActiveState): void {
    this.#context.onChange(changeOf(this, before));
  }
}

/** Returns an empty path, which never appears, if the name does not encode a path. */
function pathOf(prefix: string): string {
  try {
    return unescapeUnitName(prefix, { path: true });
  } catch (error) {
    if (UnitsError.is(error)) return "";
    throw error;
  }
}
