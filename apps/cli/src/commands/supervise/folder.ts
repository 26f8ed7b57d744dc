import { readdir } from "node:fs/promises";
import { basename, dirname, join, resolve } from "node:path";
import { limitedFileSystem } from "@flotilla/deploy/internal/units";
import { messageOf } from "@flotilla/internal";
import {
  isValidUnitName,
  parseUnitFile,
  parseUnitName,
  type StoredUnit,
  UnitStore,
} from "@flotilla/units";
import { BUILTIN_TARGETS } from "@flotilla/units/internal";
import { CliError } from "../../errors.js";
import { bootTargets, DEFAULT_TARGET } from "./boot-targets.js";

/**
 * The units of a directory. Each text includes the unit's drop-ins and the dependencies from
 * symbolic links.
 */
export interface UnitFolder {
  readonly units: ReadonlyMap<string, string>;
  /**
   * The well-known targets that have no file in the directory, with the units enabled under them.
   */
  readonly targets: ReadonlyMap<string, string>;
  /** Maps each alias to the unit's canonical name. */
  readonly aliases: ReadonlyMap<string, string>;
  /** Names of links that lead to no unit. */
  readonly missing: readonly string[];
  /** The `.container` files, which need a cluster. */
  readonly containers: readonly string[];
}

/** A dependency from a symbolic link or [Install], rather than from the file of the unit `by`. */
interface Pull {
  readonly by: string;
  readonly key: "Wants" | "Requires";
  readonly unit: string;
}

/**
 * Reads a directory as systemd reads `/etc/systemd/system` (systemd.unit(5), "Unit File Load
 * Path"). If a `.wants` directory links to a file elsewhere, that file's directory is also searched
 * for dependencies. [Install] applies as if every unit in the directory were enabled.
 *
 * `roots` are the units to start. If they include no well-known target, the machine counts as
 * booted, and the units enabled under such targets are not started.
 */
export async function readUnitFolder(
  given: string,
  roots: readonly string[] = [DEFAULT_TARGET],
): Promise<UnitFolder> {
  const directory = resolve(given);
  const names = (await readdir(directory).catch((cause) => refuseFolder(given, cause))).sort();
  const fileSystem = limitedFileSystem();
  const own = new UnitStore({ fileSystem, paths: [directory] });
  const linked = [...BUILTIN_TARGETS].flatMap((target) => linkedTo(own.load(target)));
  const elsewhere = await foldersBehindLinks(directory, names);
  const store = new UnitStore({ fileSystem, paths: [directory, ...elsewhere] });
  const found = new FoundUnits(store, directory);
  const asked = [...names, ...linked.map(({ unit }) => unit)].filter(isValidUnitName);
  found.add([...asked, ...roots]);
  const missing = asked.filter(
    (name) => !BUILTIN_TARGETS.has(name) && store.load(name).state === "not-found",
  );
  const targets = bootTargets();
  const units = new Map([...found.units].map(([name, unit]) => [name, found.textOf(unit)]));
  for (const name of [...units.keys(), ...found.aliases.keys()]) targets.delete(name);
  const pulls = [...linked, ...found.installed];
  const reached = new Set(pulls.map(({ by }) => by).filter((by) => BUILTIN_TARGETS.has(by)));
  for (const unit of reached) pulls.push({ by: DEFAULT_TARGET, key: "Wants", unit });
  for (const { by, key, unit } of pulls.map((pull) => found.withOwnNames(pull))) {
    const texts = targets.has(by) ? targets : units;
    const text = texts.get(by);
    // A masked unit has an empty text, which must stay empty.
    if (text && by !== unit) texts.set(by, `${text}\n[Unit]\n${key}=${unit}\n`);
  }
  if (!roots.some((name) => BUILTIN_TARGETS.has(found.ownName(name)))) {
    targets.clear();
    for (const name of BUILTIN_TARGETS) units.delete(name);
  }
  const containers = names.filter((name) => name.endsWith(".container"));
  return { units, targets, aliases: found.aliases, missing: [...new Set(missing)], containers };
}

function refuseFolder(given: string, cause: unknown): never {
  throw new CliError(`cannot read directory ${given}: ${messageOf(cause)}`, {
    cause,
    hint: "give a directory of unit files, optionally followed by the units to start",
  });
}

/**
 * Returns the directories that links in `.wants` and `.requires` point into. Links to units that
 * `directory` has itself are skipped.
 */
async function foldersBehindLinks(directory: string, names: readonly string[]): Promise<string[]> {
  const { readFile, readLink } = limitedFileSystem();
  const found = new Set<string>();
  for (const name of names.filter((one) => /\.(?:wants|requires)$/.test(one))) {
    const folder = join(directory, name);
    for (const unit of (await readdir(folder).catch(() => [])).sort()) {
      const link = readLink(join(folder, unit));
      if (link === undefined || names.includes(unit) || BUILTIN_TARGETS.has(unit)) continue;
      const target = resolve(folder, link);
      const isThere = isValidUnitName(basename(target)) && readFile(target) !== undefined;
      if (isThere && dirname(target) !== directory) found.add(dirname(target));
    }
  }
  return [...found];
}

/**
 * Returns the dependencies that `systemctl enable` has linked under a unit that has no file here.
 */
function linkedTo({ name, path, wants, requires }: StoredUnit): Pull[] {
  if (path !== undefined) return [];
  return [
    ...wants.map((unit): Pull => ({ by: name, key: "Wants", unit })),
    ...requires.map((unit): Pull => ({ by: name, key: "Requires", unit })),
  ];
}

/** Keys whose values are names of units. */
const NAMING: ReadonlySet<string> = new Set(
  [
    "After Before Requires Requisite Wants BindsTo PartOf Upholds Conflicts OnFailure OnSuccess",
    "PropagatesStopTo StopPropagatedFrom PropagatesReloadTo ReloadPropagatedFrom",
    "Unit Service Sockets",
  ].flatMap((line) => line.split(" ")),
);

const WORD = /[\w:.\\@-]+/g;

/** Collects the needed units of a search path, by canonical name. */
class FoundUnits {
  readonly units = new Map<string, StoredUnit>();
  readonly aliases = new Map<string, string>();
  readonly #store: UnitStore;
  readonly #directory: string;

  constructor(store: UnitStore, directory: string) {
    this.#store = store;
    this.#directory = directory;
  }

  /** Adds those of the named units that exist, and their dependencies, recursively. */
  add(names: readonly string[]): void {
    const open = [...names];
    for (const name of open) {
      if (!isValidUnitName(name) || this.units.has(name) || this.aliases.has(name)) continue;
      const unit = this.#store.load(name);
      if (unit.path === undefined || !this.#isWanted(unit)) continue;
      for (const alias of [name, ...unit.aliases]) {
        if (alias !== unit.name) this.aliases.set(alias, unit.name);
      }
      if (this.units.has(unit.name)) continue;
      this.units.set(unit.name, unit);
      open.push(...namedBy(unit));
    }
  }

  ownName(name: string): string {
    return this.aliases.get(name) ?? name;
  }

  withOwnNames({ by, key, unit }: Pull): Pull {
    return { by: this.ownName(by), key, unit: this.ownName(unit) };
  }

  /** The dependencies from [Install] of the directory's own units, including template instances. */
  get installed(): readonly Pull[] {
    return [...this.units.values()].flatMap(({ name, path, unit }) => {
      if (!this.#isOwn(path) || parseUnitName(name).isTemplate) return [];
      const { wantedBy = [], requiredBy = [] } = unit?.install ?? {};
      return [
        ...wantedBy.map((by): Pull => ({ by, key: "Wants", unit: name })),
        ...requiredBy.map((by): Pull => ({ by, key: "Requires", unit: name })),
      ];
    });
  }

  /**
   * Merges a unit's file, drop-ins and links into one text, with aliases replaced by canonical
   * names.
   */
  textOf({ state, file, dropIns, wants, requires }: StoredUnit): string {
    if (state === "masked") return "";
    const links = [...wants.map((one) => `Wants=${one}`), ...requires.map((r) => `Requires=${r}`)];
    const parts = [
      file?.text ?? "",
      // Text before a drop-in's first section belongs to no section, so it is dropped.
      ...dropIns.map((dropIn) => {
        const first = dropIn.file.nodes.find(({ kind }) => kind === "section");
        return first ? dropIn.file.text.slice(first.start) : "";
      }),
      ...(links.length > 0 ? [`[Unit]\n${links.join("\n")}\n`] : []),
    ];
    // The empty line ends a last line that is continued with a backslash.
    return this.#rename(parts.join("\n\n"));
  }

  #rename(text: string): string {
    if (this.aliases.size === 0) return text;
    let renamed = text;
    for (const { key, valueStart, valueEnd } of parseUnitFile(text).assignments.toReversed()) {
      if (!NAMING.has(key)) continue;
      const value = text.slice(valueStart, valueEnd).replace(WORD, (name) => this.ownName(name));
      renamed = renamed.slice(0, valueStart) + value + renamed.slice(valueEnd);
    }
    return renamed;
  }

  /**
   * Only service templates are kept, because sockets instantiate them. Well-known targets from
   * other directories count as already reached.
   */
  #isWanted({ name, path }: StoredUnit): boolean {
    if (BUILTIN_TARGETS.has(name)) return this.#isOwn(path);
    return name.endsWith(".service") || !parseUnitName(name).isTemplate;
  }

  #isOwn(path: string | undefined): boolean {
    return path !== undefined && dirname(path) === this.#directory;
  }
}

/** The units that a unit needs, with the one that a timer, path or socket starts. */
function namedBy({ name, file, dropIns, unit }: StoredUnit): string[] {
  if (!unit) return [];
  const { requires, requisite, wants, bindsTo, upholds, onFailure, onSuccess } = unit.unit;
  const assignments = [file, ...dropIns.map((dropIn) => dropIn.file)].flatMap(
    (one) => one?.assignments ?? [],
  );
  const named = assignments
    .filter(({ key }) => key === "Unit" || key === "Service" || key === "Sockets")
    .flatMap(({ value }) => value.match(WORD) ?? []);
  const { type, prefix, instance, isTemplate } = parseUnitName(name);
  if (type === "timer" || type === "path" || type === "socket") {
    named.push(instance === undefined ? `${prefix}.service` : `${prefix}@${instance}.service`);
    // With Accept=yes, a socket instantiates this template for each connection.
    if (type === "socket") named.push(`${prefix}@.service`);
  }
  const all = [requires, requisite, wants, bindsTo, upholds, onFailure, onSuccess, named].flat();
  // A dependency with %i in its name exists only for instances, so a template skips it.
  return isTemplate
    ? all.filter((one) => assignments.some(({ value }) => value.includes(one)))
    : all;
}
