import { tryParseUnitName } from "../names/unit-name.js";
import { resolveLink, type UnitFileSystem } from "./file-system.js";

/** The result of looking up a name in the search path. */
export type NameEntry =
  | { readonly kind: "file"; readonly path: string }
  | { readonly kind: "alias"; readonly target: string; readonly path: string }
  | { readonly kind: "masked"; readonly path: string };

/** Maximum length of a chain of aliases. */
const ALIASES_MAX = 16;
/** A larger file is not read just to learn that it is not empty. */
const LARGE_FILE_BYTES = 1024 * 1024;

/** The unit names of a search path; those in an earlier folder hide the same in later ones. */
export class NameMap {
  readonly #entries = new Map<string, NameEntry>();
  /** The existing `.d`, `.wants` and `.requires` paths. Probing every candidate would be slow. */
  readonly #folders = new Set<string>();

  constructor(fileSystem: UnitFileSystem, paths: readonly string[]) {
    // Normalise like resolved links, without a trailing slash.
    const folders = new Set(paths.map((path) => resolveLink(`${path}/`, ".")));
    for (const folder of paths) {
      for (const name of fileSystem.readFolder(folder) ?? []) {
        if (/\.(?:d|wants|requires)$/.test(name)) this.#folders.add(`${folder}/${name}`);
        if (name.startsWith(".") || this.#entries.has(name)) continue;
        if (tryParseUnitName(name) === undefined) continue;
        const entry = readEntry(fileSystem, folder, name, folders);
        if (entry !== undefined) this.#entries.set(name, entry);
      }
    }
  }

  /** True if this `.d`, `.wants` or `.requires` directory existed when the map was built. */
  hasFolder(path: string): boolean {
    return this.#folders.has(path);
  }

  /** Every name that is a file of its own. */
  get files(): readonly string[] {
    return [...this.#entries].filter(([, { kind }]) => kind === "file").map(([name]) => name);
  }

  /**
   * Follows aliases to a unit's primary name and file. An instance without its own file uses its
   * template's.
   */
  find(name: string): { id: string; entry: NameEntry } | undefined {
    let id = name;
    let file = name;
    for (let step = 0; step < ALIASES_MAX; step++) {
      const parsed = tryParseUnitName(id);
      const entry =
        this.#entries.get(file) ??
        (parsed?.template === undefined ? undefined : this.#entries.get(parsed.template));
      if (entry === undefined) return undefined;
      if (entry.kind !== "alias") return { id, entry };
      const target = instantiate(entry.target, parsed?.instance);
      // An instance can be a link to its own template.
      file = target === id ? entry.target : target;
      id = target;
    }
    return undefined;
  }

  /** Other names of the unit. */
  aliases(id: string): readonly string[] {
    const instance = tryParseUnitName(id)?.instance;
    // An instance with a file of its own shares nothing with its template.
    const isApart = instance !== undefined && this.#entries.get(id)?.kind === "file";
    const found: string[] = [];
    for (const [name, entry] of this.#entries) {
      if (entry.kind !== "alias" || (isApart && name.includes("@."))) continue;
      const own = instantiate(name, instance);
      if (own !== id && !own.includes("@.") && this.find(own)?.id === id) found.push(own);
    }
    return found;
  }
}

/** Instantiates `name` if it is a template and an instance is given. */
function instantiate(name: string, instance: string | undefined): string {
  const parsed = tryParseUnitName(name);
  if (parsed?.isTemplate !== true || !instance) return name;
  return `${parsed.prefix}@${instance}.${parsed.type}`;
}

function readEntry(
  fileSystem: UnitFileSystem,
  folder: string,
  name: string,
  folders: ReadonlySet<string>,
): NameEntry | undefined {
  const path = `${folder}/${name}`;
  const link = fileSystem.readLink(path);
  if (link !== undefined) {
    const target = resolveLink(path, link);
    if (target === "/dev/null") return { kind: "masked", path };
    const base = target.slice(target.lastIndexOf("/") + 1);
    // A link out of the search path is a "linked" unit file under the link's name, not an alias.
    const within = folders.has(target.slice(0, target.lastIndexOf("/")) || "/");
    if (within && base !== name && sameType(base, name)) {
      return canBeAlias(name, base) ? { kind: "alias", target: base, path } : undefined;
    }
  }
  if ((fileSystem.sizeOf?.(path) ?? 0) > LARGE_FILE_BYTES) return { kind: "file", path };
  const text = fileSystem.readFile(path);
  if (text === undefined) return undefined;
  return text === "" ? { kind: "masked", path } : { kind: "file", path };
}

/**
 * An instance may alias a template, or a unit with the same instance. systemd ignores other links.
 */
function canBeAlias(name: string, target: string): boolean {
  const own = tryParseUnitName(name)?.instance;
  const other = tryParseUnitName(target)?.instance;
  return own === other || (other === "" && own !== undefined);
}

function sameType(one: string, other: string): boolean {
  const type = tryParseUnitName(one)?.type;
  return type !== undefined && type === tryParseUnitName(other)?.type;
}
