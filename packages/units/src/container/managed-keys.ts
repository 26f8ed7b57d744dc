import { parseUnitFile } from "../syntax/parse.js";

/**
 * The keys that say how the cluster manages a container: its routes, the backups and standbys of its
 * volumes, and its automatic updates. Every other key says what the container is.
 */
const MANAGED_KEYS: ReadonlySet<string> = new Set([
  "X-Flotilla.Ingress",
  "X-Flotilla.VolumePolicy",
  "X-Compose.AutoUpdate",
]);

/** Precedes the names of the sections of a pod's containers. */
const POD_PREFIX = /^X-Pod:/;

/**
 * Returns a text that is equal for two unit files if they differ only in how their containers are
 * managed: in `Ingress=`, `VolumePolicy=` and `AutoUpdate=`. It also covers the containers in a pod's
 * file. The text is only for comparisons: it lacks blank lines and the headers of empty sections.
 *
 * @example
 * ```ts
 * const plain = "[Container]\nImage=nginx\n";
 * const routed = `${plain}\n[X-Flotilla]\nIngress=example.com 80\n`;
 * withoutManagedKeys(routed) === withoutManagedKeys(plain); // true
 * ```
 */
export function withoutManagedKeys(content: string): string {
  const { text, nodes } = parseUnitFile(content);
  let kept = "";
  let pendingHeader = "";

  for (const node of nodes) {
    if (node.kind === "blank") continue;
    if (node.kind === "assignment" && isManagedKey(node.section, node.key)) continue;

    const line = `${text.slice(node.start, node.end).trimEnd()}\n`;
    if (node.kind === "section") {
      pendingHeader = line;
    } else {
      kept += pendingHeader + line;
      pendingHeader = "";
    }
  }
  return kept;
}

function isManagedKey(section: string, key: string): boolean {
  return MANAGED_KEYS.has(`${section.replace(POD_PREFIX, "")}.${key}`);
}
