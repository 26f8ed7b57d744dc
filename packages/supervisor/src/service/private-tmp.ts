import { chmod } from "node:fs/promises";
import { join } from "node:path";
import { makeDirectories } from "@flotilla/internal/node";
import type { MountRule } from "../runtime.js";
import type { UnitSettings } from "../settings/unit-settings.js";
import type { CleanupPath } from "./cleanup-paths.js";
import { sharesNamespaces } from "./namespace-groups.js";

const PLACES = ["/tmp", "/var/tmp"];

/** The directories that PrivateTmp= puts in the place of /tmp and /var/tmp, for the units of one group. */
export class PrivateTmp {
  readonly #wanted: boolean;
  readonly #isInGroup: boolean;
  readonly #name: string;

  constructor(settings: UnitSettings, group: string) {
    this.#wanted = settings.flag("Service", "PrivateTmp");
    this.#isInGroup = sharesNamespaces(settings);
    this.#name = `flotilla-private-${group}`;
  }

  /** Creates the directories if needed, and returns their mount rules. */
  async make(): Promise<readonly MountRule[]> {
    if (!this.#wanted) return [];
    for (const place of PLACES) {
      const inner = join(place, this.#name, "tmp");
      // The outer directory is root-only, to protect the world-writable inner one.
      await makeDirectories(join(place, this.#name), 0o700);
      await makeDirectories(inner);
      await chmod(inner, 0o1777);
    }
    return PLACES.map((path) => ({ kind: "bind", source: join(path, this.#name, "tmp"), path }));
  }

  /** The paths to remove with the group, whose last unit may not have PrivateTmp= itself. */
  get cleanupPaths(): readonly CleanupPath[] {
    if (!this.#isInGroup) return [];
    return PLACES.map((root) => ({ root, path: join(root, this.#name) }));
  }
}
