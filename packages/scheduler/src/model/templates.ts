import type { Glob } from "./glob-index.js";
import type { UnitNode } from "./unit-node.js";

const NONE: readonly never[] = [];

/** The longest list of instances to search linearly. A map holds more. */
const LISTED_MAX = 16;

/** A name prefix such as `web@`, with its units and the globs that can match only those. */
export class Template {
  readonly prefix: string;
  globs: readonly Glob[] = NONE;
  #few: UnitNode[] = [];
  /** Replaces `#few` when the list grows too long. */
  #byName: Map<string, UnitNode> | undefined;

  constructor(prefix: string) {
    this.prefix = prefix;
  }

  get units(): Iterable<UnitNode> {
    return this.#byName?.values() ?? this.#few;
  }

  get isUnused(): boolean {
    return this.globs.length + this.#few.length + (this.#byName?.size ?? 0) === 0;
  }

  get(name: string): UnitNode | undefined {
    if (this.#byName !== undefined) return this.#byName.get(name);
    for (const unit of this.#few) if (unit.name === name) return unit;
    return undefined;
  }

  add(unit: UnitNode): void {
    if (this.#byName !== undefined) this.#byName.set(unit.name, unit);
    // Many templates have one instance, and V8 reserves 17 slots on the first push to an empty
    // array.
    else if (this.#few.length === 0) this.#few = [unit];
    else if (this.#few.length < LISTED_MAX) this.#few.push(unit);
    else {
      this.#byName = new Map([...this.#few, unit].map((each) => [each.name, each]));
      this.#few = [];
    }
  }

  delete(unit: UnitNode): void {
    if (this.#byName !== undefined) this.#byName.delete(unit.name);
    else this.#few = this.#few.filter((other) => other !== unit);
  }
}

/** Returns `web@` for `web@1.service`, or undefined if the name has no "@". */
export function templateOf(name: string): string | undefined {
  const at = name.indexOf("@");
  return at < 0 ? undefined : name.slice(0, at + 1);
}

/** The templates that have at least one unit or glob. */
export class Templates {
  readonly #byPrefix = new Map<string, Template>();
  /** Caches the last lookup, because names often arrive sorted. */
  #last: Template | undefined;

  /** Returns the template of a name, if it is known. */
  get(name: string): Template | undefined {
    if (this.#last !== undefined && name.startsWith(this.#last.prefix)) return this.#last;
    const prefix = templateOf(name);
    const template = prefix === undefined ? undefined : this.#byPrefix.get(prefix);
    if (template !== undefined) this.#last = template;
    return template;
  }

  /** Returns or creates the template of a name or glob prefix. Undefined if there is no "@". */
  of(name: string): Template | undefined {
    const known = this.get(name);
    const prefix = known === undefined ? templateOf(name) : undefined;
    if (prefix === undefined) return known;
    const template = new Template(prefix);
    this.#byPrefix.set(prefix, template);
    this.#last = template;
    return template;
  }

  values(): Iterable<Template> {
    return this.#byPrefix.values();
  }

  /** Removes the template if it has no units and no globs. */
  prune(template: Template): void {
    if (!template.isUnused) return;
    this.#byPrefix.delete(template.prefix);
    if (this.#last === template) this.#last = undefined;
  }
}
