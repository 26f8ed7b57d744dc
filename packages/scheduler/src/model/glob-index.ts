import { compilePattern, UnitsError } from "@flotilla/units";
import { MachineCounts } from "../cluster/machine-counts.js";
import { type Template, Templates } from "./templates.js";

const META = /[*?[\\]/;
const NONE: readonly Glob[] = [];

/** A pattern of Conflicts= or Replaces=, shared by all units that declare it. */
export class Glob {
  /** Never reused, so it can identify the glob in cache keys. */
  readonly id: number;
  readonly pattern: string;
  /** The literal prefix of every matching name. */
  readonly literal: string;
  /** True if there is no wildcard, so that only `literal` matches. */
  readonly exact: boolean;
  /** The only template whose instances can match. Undefined if the prefix names none. */
  readonly template: Template | undefined;
  declarers = 0;
  /** A list of only this glob, shared by all units that declare or match no other. */
  readonly alone: readonly Glob[] = [this];
  /**
   * Per-machine counts of the units that match it, have it in Conflicts=, or have it in Replaces=.
   */
  readonly matching: MachineCounts = new MachineCounts();
  readonly conflicting: MachineCounts = new MachineCounts();
  readonly replacing: MachineCounts = new MachineCounts();
  /** The general matcher. Undefined if comparing the name, or its prefix and suffix, is enough. */
  readonly #test: ((name: string) => boolean) | undefined;
  /** The text after the first wildcard. */
  readonly #ending: string;

  constructor(id: number, pattern: string, templates: Templates) {
    const meta = pattern.search(META);
    this.id = id;
    this.pattern = pattern;
    this.literal = meta < 0 ? pattern : pattern.slice(0, meta);
    this.exact = meta < 0;
    this.template = this.exact ? undefined : templates.of(this.literal);
    this.#ending = this.exact ? "" : pattern.slice(meta + 1);
    const oneStar = pattern[meta] === "*" && !META.test(this.#ending);
    this.#test = this.exact || oneStar ? undefined : matcher(pattern);
  }

  /** Has fast paths for the most common globs, which have no wildcard or a single star. */
  matches(name: string): boolean {
    if (this.exact) return name === this.pattern;
    if (this.#test !== undefined) return this.#test(name);
    const start = this.literal.length;
    const end = name.length - this.#ending.length;
    const hasEnds = end >= start && name.startsWith(this.literal) && name.endsWith(this.#ending);
    if (!hasEnds) return false;
    const slash = name.indexOf("/", start);
    return slash < 0 || slash >= end;
  }
}

/**
 * Indexes the globs of Conflicts= and Replaces=, so that a name's matches are found without testing
 * them all. Globs are keyed by exact name, by template, or else by literal prefix.
 */
export class GlobIndex {
  /** The globs without a wildcard, by the name that they match. */
  readonly exact: Map<string, Glob> = new Map();
  readonly #templates: Templates;
  readonly #globs = new Map<string, Glob>();
  /** Prefix length → literal prefix → the globs that belong to no template. */
  readonly #byPrefix = new Map<number, Map<string, Glob[]>>();
  #last: Glob | undefined;
  #lastId = 0;

  constructor(templates: Templates = new Templates()) {
    this.#templates = templates;
  }

  /** Returns the shared Glob for a pattern, and increments its reference count. */
  declare(pattern: string): Glob {
    // Instances of a template usually arrive consecutively, with the same pattern.
    let glob = this.#last?.pattern === pattern ? this.#last : this.#globs.get(pattern);
    if (glob === undefined) {
      glob = new Glob(++this.#lastId, pattern, this.#templates);
      this.#globs.set(pattern, glob);
      this.#add(glob);
    }
    this.#last = glob;
    glob.declarers++;
    return glob;
  }

  /** Decrements the reference count. Returns true if it reached zero and the glob was removed. */
  release(glob: Glob): boolean {
    glob.declarers--;
    if (glob.declarers > 0) return false;
    if (this.#last === glob) this.#last = undefined;
    this.#globs.delete(glob.pattern);
    this.#remove(glob);
    return true;
  }

  /** Returns the wildcard globs that match the name. */
  matching(name: string): readonly Glob[] {
    const template = this.#templates.get(name);
    let found = template === undefined ? NONE : withMatching(template.globs, name, NONE);
    for (const [length, prefixes] of this.#byPrefix) {
      const globs = length > name.length ? undefined : prefixes.get(name.slice(0, length));
      if (globs !== undefined) found = withMatching(globs, name, found);
    }
    return found;
  }

  #add(glob: Glob): void {
    const { template, literal, exact } = glob;
    if (exact) this.exact.set(literal, glob);
    else if (template !== undefined) template.globs = withGlob(template.globs, glob);
    else {
      const prefixes = this.#byPrefix.getOrInsertComputed(
        literal.length,
        () => new Map<string, Glob[]>(),
      );
      prefixes.set(literal, [...(prefixes.get(literal) ?? []), glob]);
    }
  }

  #remove(glob: Glob): void {
    const { template, literal, exact } = glob;
    if (exact) this.exact.delete(literal);
    else if (template !== undefined) {
      template.globs = template.globs.filter((other) => other !== glob);
      this.#templates.prune(template);
    } else {
      const prefixes = this.#byPrefix.get(literal.length)!;
      const left = prefixes.get(literal)!.filter((other) => other !== glob);
      if (left.length > 0) prefixes.set(literal, left);
      else prefixes.delete(literal);
      if (prefixes.size === 0) this.#byPrefix.delete(literal.length);
    }
  }
}

function withMatching(
  globs: readonly Glob[],
  name: string,
  found: readonly Glob[],
): readonly Glob[] {
  let all = found;
  for (const glob of globs) {
    if (glob.matches(name)) all = withGlob(all, glob);
  }
  return all;
}

function withGlob(globs: readonly Glob[], glob: Glob): readonly Glob[] {
  return globs.length === 0 ? glob.alone : [...globs, glob];
}

/** A malformed glob matches nothing, as in fleet: `@flotilla/units` reports it when the file is read. */
function matcher(pattern: string): (name: string) => boolean {
  try {
    return compilePattern(pattern);
  } catch (error) {
    if (UnitsError.is(error)) return () => false;
    throw error;
  }
}
