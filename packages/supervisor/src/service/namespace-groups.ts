import type { UnitSettings } from "../settings/unit-settings.js";

/** Settings that create a private resource that other units can join. */
const SHAREABLE = ["PrivateNetwork", "PrivateIPC", "PrivateTmp"] as const;

/** True if a unit belongs to a namespace group while it runs, even as its only member. */
export function sharesNamespaces(settings: UnitSettings): boolean {
  return SHAREABLE.some((key) => settings.flag("Service", key));
}

/**
 * Tracks which running units share their private network, IPC and /tmp (systemd.unit(5),
 * "JoinsNamespaceOf="). A group is removed with its last unit.
 */
export class NamespaceGroups {
  readonly #byUnit = new Map<string, string>();
  readonly #joinedWith: (unit: string) => Iterable<string>;

  /** `joinedWith` returns the units related by JoinsNamespaceOf=, in either direction. */
  constructor(joinedWith: (unit: string) => Iterable<string>) {
    this.#joinedWith = joinedWith;
  }

  /** Adds a starting unit to the group of a related running unit, or else to `created`. */
  enter(unit: string, created: string): string {
    const [joined = created] = [...this.#joinedWith(unit)].flatMap(
      (other) => this.#byUnit.get(other) ?? [],
    );
    this.put(unit, joined);
    return joined;
  }

  /** Sets a unit's group directly, as on adoption. */
  put(unit: string, group: string): void {
    this.#byUnit.set(unit, group);
  }

  has(unit: string): boolean {
    return this.#byUnit.has(unit);
  }

  /** Removes a unit from its group. Returns true if no other unit is in it. */
  leave(unit: string): boolean {
    const group = this.#byUnit.get(unit);
    this.#byUnit.delete(unit);
    return group === undefined || ![...this.#byUnit.values()].includes(group);
  }
}
