import type { Templates } from "./templates.js";
import type { UnitNode } from "./unit-node.js";

/**
 * Units by name. Instances are found through their template, because a template usually has few and
 * they are looked up consecutively. A lookup in a map of a million names misses the CPU cache.
 */
export class UnitIndex {
  readonly #templates: Templates;
  /** The units that are not template instances. */
  readonly #single = new Map<string, UnitNode>();
  #size = 0;

  constructor(templates: Templates) {
    this.#templates = templates;
  }

  get size(): number {
    return this.#size;
  }

  get(name: string): UnitNode | undefined {
    const template = this.#templates.get(name);
    return template === undefined ? this.#single.get(name) : template.get(name);
  }

  /** Throws if the index has a unit of that name. */
  add(unit: UnitNode): void {
    if (this.get(unit.name) !== undefined) {
      throw new TypeError(`two jobs are named ${unit.name}: give each a name of its own`);
    }
    this.#size++;
    const template = this.#templates.of(unit.name);
    if (template === undefined) this.#single.set(unit.name, unit);
    else template.add(unit);
  }

  delete(unit: UnitNode): void {
    this.#size--;
    const template = this.#templates.get(unit.name);
    if (template === undefined) this.#single.delete(unit.name);
    else {
      template.delete(unit);
      this.#templates.prune(template);
    }
  }

  *values(): Generator<UnitNode> {
    yield* this.#single.values();
    for (const template of this.#templates.values()) yield* template.units;
  }
}
