import { readdir } from "node:fs/promises";
import { basename, dirname, join, resolve } from "node:path";
import { BUILTIN_TARGETS } from "@flotilla/supervisor";
import {
  isValidUnitName,
  parseUnitFile,
  parseUnitName,
  type StoredUnit,
  UnitStore,
} from "@flotilla/units";
import { CliError, messageOf } from "../../errors.js";
import { limitedFileSystem } from "../../units/unit-file-limit.js";
import { bootTargets, DEFAULT_TARGET } from "./boot-targets.js";

/** The units of a folder: their texts with drop-ins and what links say of them. */
export interface UnitFolder {
  readonly units: ReadonlyMap<string, string>;
  /** The well-known targets that the folder has no file of, with what is enabled under them. */
  readonly targets: ReadonlyMap<string, string>;
  /** Other names of the units, and whom they mean. */
  readonly aliases: ReadonlyMap<string, string>;
  /** Names of links that lead to no unit. */
  readonly missing: readonly string[];
  /** The `.container` files, which need a cluster. */
  readonly containers: readonly string[];
}

/** A unit that another one pulls in without saying so itself. */
interface Pull {
  readonly by: string;
  readonly key: "Wants" | "Requires";
  readonly unit: string;
}

/**
 * Reads a folder as systemd reads `/etc/systemd/system` (systemd.unit(5), "Unit File Load Path"). Where a
 * `.wants` folder links to a file elsewhere, that file's folder is searched, too, for what is needed.
 * [Install] counts as if every unit of the folder were enabled.
 *
 * `roots`: what is to be started. Without a well-known target among them the machine is up already: what the
 * folder has under such targets is left alone.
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
    // A masked unit stays so.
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

/** Of what links in `.wants` and `.requires` folders lead to, unless the folder has a unit of that name. */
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

/** What `systemctl enable` has put under a unit that has no file here. */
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

/** The units of a search path that are used, by their own names. */
class FoundUnits {
  readonly units = new Map<string, StoredUnit>();
  readonly aliases = new Map<string, string>();
  readonly #store: UnitStore;
  readonly #directory: string;

  constructor(store: UnitStore, directory: string) {
    this.#store = store;
    this.#directory = directory;
  }

  /** Takes up those of these names that there are, and what they name. */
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

  /** What [Install] says of the folder's own units, instances of templates among them. */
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

  /** One text that says what all of the unit's files say, in which every unit has its own name. */
  textOf({ state, file, dropIns, wants, requires }: StoredUnit): string {
    if (state === "masked") return "";
    const links = [...wants.map((one) => `Wants=${one}`), ...requires.map((r) => `Requires=${r}`)];
    const parts = [
      file?.text ?? "",
      // What stands before its first section belongs to none.
      ...dropIns.map((dropIn) => {
        const first = dropIn.file.nodes.find(({ kind }) => kind === "section");
        return first ? dropIn.file.text.slice(first.start) : "";
      }),
      ...(links.length > 0 ? [`[Unit]\n${links.join("\n")}\n`] : []),
    ];
    // The empty line ends a value that would go on in the next.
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

  /** Of templates only those that a socket makes services of; the machine's own targets are reached. */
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
    // Of which a socket makes one for each connection.
    if (type === "socket") named.push(`${prefix}@.service`);
  }
  const all = [requires, requisite, wants, bindsTo, upholds, onFailure, onSuccess, named].flat();
  // What has a template's %i in its name is there for instances only.
  return isTemplate
    ? all.filter((one) => assignments.some(({ value }) => value.includes(one)))
    : all;
}
