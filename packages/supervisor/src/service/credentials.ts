import { existsSync } from "node:fs";
import { chown, mkdir, rename, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { makeDirectory } from "../make-directory.js";
import type { MountRule } from "../runtime.js";
import type { UnitSettings } from "../settings/unit-settings.js";
import type { CleanupPath } from "./cleanup-paths.js";
import { CREDENTIAL_KEYS, readCredentials } from "./credential-sources.js";

/** The parent of each service's credentials directory (`%d`). */
export const CREDENTIALS = "/run/credentials";

/** Returns a service's credentials directory, or undefined if it has no credentials. */
export function credentialsDirectory(settings: UnitSettings): string | undefined {
  const has = settings.all("Service", CREDENTIAL_KEYS).length > 0;
  return has ? join(CREDENTIALS, settings.name.name) : undefined;
}

/** Returns the rules that mount the credentials into a container, at the same path. */
export function boundCredentials(settings: UnitSettings): readonly MountRule[] {
  const path = credentialsDirectory(settings);
  return path === undefined ? [] : [{ kind: "bind", source: path, path, readOnly: true }];
}

/** The credentials of one activation. */
export class Credentials {
  readonly #settings: UnitSettings;
  readonly #adopted: boolean;
  #written: Promise<void> | undefined;

  /** `adopted` means that an earlier activation may already have written them. */
  constructor(settings: UnitSettings, adopted: boolean) {
    this.#settings = settings;
    this.#adopted = adopted;
  }

  /** Writes them only once, because the service may be reading them while later commands start. */
  write(uid: number): Promise<void> {
    this.#written ??= this.#write(uid);
    return this.#written;
  }

  async #write(uid: number): Promise<void> {
    const directory = credentialsDirectory(this.#settings);
    if (directory === undefined || (this.#adopted && existsSync(directory))) return;
    await writeCredentials(this.#settings, directory, uid);
  }
}

/** Writes a service's credentials, readable only by its user. */
async function writeCredentials(
  settings: UnitSettings,
  directory: string,
  uid: number,
): Promise<void> {
  const contents = await readCredentials(settings);
  // Renamed into place when complete, so that an adopting supervisor can trust the directory.
  const draft = draftOf(directory);
  await rm(draft, { recursive: true, force: true });
  // The parent must be searchable by all users.
  await makeDirectory(CREDENTIALS, 0o755);
  await mkdir(draft, { mode: 0o700 });
  for (const [name, content] of contents) {
    const path = join(draft, name);
    await writeFile(path, content, { mode: 0o400 });
    await chown(path, uid, -1);
  }
  await chown(draft, uid, -1);
  await rm(directory, { recursive: true, force: true });
  await rename(draft, directory);
}

/** Returns the paths to remove when the service stops. */
export function credentialCleanupPaths(settings: UnitSettings): readonly CleanupPath[] {
  const directory = credentialsDirectory(settings);
  if (directory === undefined) return [];
  return [directory, draftOf(directory)].map((path) => ({ root: CREDENTIALS, path }));
}

/** The suffix cannot collide with a unit name. */
function draftOf(directory: string): string {
  return `${directory}.new`;
}
