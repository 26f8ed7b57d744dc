import type { UnitModel } from "@flotilla/units";
import type { BackingDevice } from "./device-of.js";

/**
 * Tracks the devices that loaded units depend on. As in systemd, a device unit rarely has a file:
 * it exists because another unit refers to it.
 */
export class NeededDevices {
  readonly #byUnit = new Map<string, readonly string[]>();

  /** Records the devices of a unit's newest definition. Without a model, it clears them. */
  set(name: string, model: UnitModel | undefined, backing: BackingDevice | undefined): void {
    const { requires = [], requisite = [], wants = [], bindsTo = [] } = model?.unit ?? {};
    const named = [...requires, ...requisite, ...wants, ...bindsTo, backing?.unit ?? ""];
    const devices = named.filter((other) => other.endsWith(".device"));
    if (devices.length === 0) this.#byUnit.delete(name);
    else this.#byUnit.set(name, devices);
  }

  get names(): ReadonlySet<string> {
    return new Set([...this.#byUnit.values()].flat());
  }
}
