/** Tracks the paths that containers can write to. A unit that is read from one could take over a machine. */
import { readlinkSync } from "node:fs";
import { dirname, join, parse, resolve, sep } from "node:path";

/** Linux follows no more links in one path. */
const LINKS_MAX = 40;

/** A file or directory that a container can write to. */
export interface WrittenPath {
  /** An absolute path. */
  readonly path: string;
  /** It stands for every path that begins with its text, as `./data-` does for `./data-%i`. */
  readonly isPrefix?: boolean;
  /** The unit or the line that mounts it. */
  readonly writer: string;
}

/** A set of such paths, which sees through symbolic links. */
export class WrittenPaths {
  readonly #entries: WrittenPath[] = [];

  add(entries: readonly WrittenPath[]): void {
    for (const entry of entries) this.#entries.push({ ...entry, path: trace(entry.path).real });
  }

  /** Returns the entries whose containers could change what is found at `path`. */
  covering(path: string): WrittenPath[] {
    const { real, links } = trace(path);
    // To replace a link, a container must write to the directory that holds it.
    const places = [real, ...links.map((link) => dirname(link))];
    return this.#entries.filter((entry) => places.some((place) => covers(entry, place)));
  }
}

function covers({ path, isPrefix }: WrittenPath, place: string): boolean {
  const start = isPrefix || path.endsWith(sep) ? path : path + sep;
  return place === path || place.startsWith(start);
}

/** Resolves a path that need not exist, and lists the links on its way. */
function trace(path: string): { readonly real: string; readonly links: readonly string[] } {
  const absolute = resolve(path);
  const links: string[] = [];
  let real = parse(absolute).root;
  const rest = absolute.slice(real.length).split(sep);

  for (let name = rest.shift(); name !== undefined; name = rest.shift()) {
    const next = join(real, name);
    const target = links.length < LINKS_MAX ? targetOf(next) : undefined;
    if (target === undefined) {
      real = next;
      continue;
    }
    links.push(next);
    const { root } = parse(target);
    if (root !== "") real = root;
    rest.unshift(...target.slice(root.length).split(sep));
  }
  return { real, links };
}

function targetOf(path: string): string | undefined {
  try {
    return readlinkSync(path);
  } catch {
    // It is not a link, or does not exist yet.
    return undefined;
  }
}
