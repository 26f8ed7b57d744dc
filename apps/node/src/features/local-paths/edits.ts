import { readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { PathEdit } from "@flotilla/client";
import { makeDirectories } from "@flotilla/internal/node";
import { type MountInPlace, sourceOf } from "./in-place.js";
import { type PathVersion, versionOf } from "./path-version.js";

/** A path in place, with the version that it had when a container started. */
interface MountedVersion extends PathVersion {
  readonly source: string;
  readonly target: string;
}

/** A container of a Compose service. */
interface Container {
  readonly unit: string;
  readonly project: string;
  readonly service: string;
}

/**
 * Notices edits of the paths that this machine's running containers mount in place. Each container's versions
 * are also in a file, for the next daemon. That needs no sync, because no container outlives its machine.
 */
export class EditTracker {
  readonly #directory: string;
  readonly #running = new Map<string, Container & { readonly versions: MountedVersion[] }>();

  constructor(directory: string) {
    this.#directory = directory;
  }

  /** Records the versions that a container is about to mount. */
  async record(container: Container, mounts: readonly MountInPlace[]): Promise<void> {
    const versions: MountedVersion[] = [];
    for (const mount of mounts) {
      const source = await sourceOf(mount);
      const version = await versionOf(source, mount.readOnly);
      if (version !== undefined) versions.push({ ...version, source, target: mount.target });
    }
    this.#running.set(container.unit, { ...container, versions });

    await makeDirectories(this.#directory, 0o700);
    await writeFile(join(this.#directory, container.unit), JSON.stringify(versions));
  }

  /** Loads the versions of a container that an earlier daemon has started, or else records the present ones. */
  async adopt(container: Container, mounts: readonly MountInPlace[]): Promise<void> {
    try {
      const text = await readFile(join(this.#directory, container.unit), "utf8");
      this.#running.set(container.unit, { ...container, versions: JSON.parse(text) });
    } catch {
      await this.record(container, mounts);
    }
  }

  /** Forgets a container that has stopped. */
  async forget(unit: string): Promise<void> {
    if (this.#running.delete(unit)) await rm(join(this.#directory, unit), { force: true });
  }

  /** Lists the paths that have changed since a container of this project mounted them. */
  async list(project: string): Promise<PathEdit[]> {
    const containers = [...this.#running.values()].filter((known) => known.project === project);
    const edits: PathEdit[] = [];
    for (const { service, versions } of containers) {
      for (const { source, target, inode, digest } of versions) {
        const now = await versionOf(source, digest !== undefined);
        if (now === undefined) continue;

        const isReplaced = now.inode !== inode;
        const isEdited = now.digest !== undefined && now.digest !== digest;
        if (isReplaced || isEdited) edits.push({ service, source, target, isReplaced });
      }
    }
    return edits;
  }
}
