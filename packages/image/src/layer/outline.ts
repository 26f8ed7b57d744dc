import type { ByteString } from "../system/bytes.js";
import type { TarHeader } from "../tar/header.js";
import { OPAQUE_MARKER, WHITEOUT_PREFIX } from "./merged-directory.js";

/** The most links in one path, as in Linux. */
const LINKS_MAX = 40;

interface Node {
  /** Absent for a directory that no layer lists. */
  header: TarHeader | undefined;
  readonly children: Map<ByteString, Node>;
  /** The number of the last layer that has this path. */
  layer: number;
}

/** Splits an archive path into its names. */
export function namesOf(path: ByteString): ByteString[] {
  return path.split("/").filter((name) => name !== "" && name !== ".");
}

/** The directories and symbolic links of an image, from its tar headers alone. Building it needs no root. */
export class Outline {
  readonly #root: Node = { header: undefined, children: new Map(), layer: 0 };
  #layer = 0;

  /** Call this before the entries of each layer. Whiteouts act only on earlier layers. */
  beginLayer(): void {
    this.#layer++;
  }

  /** Returns the entry at a path without links, if it is a directory or link that a layer lists. */
  get(names: readonly ByteString[]): TarHeader | undefined {
    return names.reduce<Node | undefined>((node, name) => node?.children.get(name), this.#root)
      ?.header;
  }

  /** Returns the names of a path, with `..` and the links among its parents resolved. */
  resolve(path: ByteString): ByteString[] {
    const pending = namesOf(path);
    const resolved: ByteString[] = [];
    let links = 0;
    for (let name = pending.shift(); name !== undefined; name = pending.shift()) {
      const header = pending.length > 0 ? this.get([...resolved, name]) : undefined;
      if (name === "..") resolved.pop();
      else if (header?.type !== "symlink" || ++links > LINKS_MAX) resolved.push(name);
      else {
        const { linkTarget = "" } = header;
        if (linkTarget.startsWith("/")) resolved.length = 0;
        pending.unshift(...namesOf(linkTarget));
      }
    }
    return resolved;
  }

  /** Applies an entry of the current layer. */
  add(header: TarHeader): void {
    const parents = this.resolve(header.path);
    const name = parents.pop();
    if (name === undefined) return;
    const parent = parents.reduce((node, each) => this.#child(node, each), this.#root);
    if (name === OPAQUE_MARKER) {
      for (const each of parent.children.keys()) this.#hide(parent, each);
    } else if (name.startsWith(WHITEOUT_PREFIX)) {
      this.#hide(parent, name.slice(WHITEOUT_PREFIX.length));
    } else {
      if (header.type !== "directory") parent.children.delete(name);
      if (header.type === "directory" || header.type === "symlink") {
        this.#child(parent, name).header = header;
      }
    }
  }

  #child(parent: Node, name: ByteString): Node {
    const node = parent.children.getOrInsertComputed(name, () => ({
      header: undefined,
      children: new Map(),
      layer: 0,
    }));
    node.layer = this.#layer;
    return node;
  }

  #hide(parent: Node, name: ByteString): void {
    const node = parent.children.get(name);
    if (node?.layer !== this.#layer) parent.children.delete(name);
    else for (const each of node.children.keys()) this.#hide(node, each);
  }
}
