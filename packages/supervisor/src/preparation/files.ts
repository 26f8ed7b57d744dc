import { existsSync } from "node:fs";
import { chmod, chown, mkdir, rename, rm, writeFile } from "node:fs/promises";
import { dirname, isAbsolute, join } from "node:path";
import type { ContainerMount, MountRule } from "../runtime.js";
import { readCredentials } from "../service/credential-sources.js";
import { CREDENTIALS } from "../service/credentials.js";
import type { Owner } from "../service/folders.js";
import type { UnitSettings } from "../settings/unit-settings.js";
import type { PreparedFile, PreparedFiles } from "./hook.js";

/** These get a private tmpfs, so that no mount point is left on the host. */
const PRIVATE_PARENTS = [CREDENTIALS, "/run/secrets", "/run/configs"];

/** The credentials and files of a hook, written to its tmpfs directory for one run of a service. */
export class WrittenFiles {
  readonly #files: PreparedFiles;
  readonly #settings: UnitSettings;
  readonly #root: string;

  private constructor(files: PreparedFiles, settings: UnitSettings) {
    this.#files = files;
    this.#settings = settings;
    this.#root = join(files.directory, "unit");
  }

  /**
   * Writes the files, and adds the unit's own credentials to the hook's. An adopted unit keeps the
   * files that it has. Without an `owner` they stay the supervisor's, for the runtime to copy.
   */
  static async write(
    files: PreparedFiles,
    settings: UnitSettings,
    { owner, isAdopted }: { readonly owner: Owner | undefined; readonly isAdopted: boolean },
  ): Promise<WrittenFiles> {
    const written = new WrittenFiles(files, settings);
    if (!(isAdopted && existsSync(written.#root))) await written.#write(owner);
    return written;
  }

  /** Returns a view that has only the credentials. */
  withoutMounts(): WrittenFiles {
    return new WrittenFiles({ ...this.#files, mounts: [] }, this.#settings);
  }

  /** The directory of the credentials on the host; undefined if the hook has none. */
  get credentials(): string | undefined {
    const has = Object.keys(this.#files.credentials ?? {}).length > 0;
    return has ? join(this.#root, "credentials") : undefined;
  }

  /** The path at which the unit finds its credentials once they are mounted: `%d`. */
  get credentialsPath(): string {
    return join(CREDENTIALS, this.#settings.name.name);
  }

  /** True if any file must be mounted at its own path. */
  get hasMounts(): boolean {
    return this.#mounts.length > 0;
  }

  /** The mounts for a process. */
  get rules(): readonly MountRule[] {
    const binds = this.#places().map(
      ({ source, path }) => ({ kind: "bind", source, path, readOnly: true }) as const,
    );
    const parents = PRIVATE_PARENTS.filter((parent) =>
      binds.some(({ path }) => dirname(path) === parent),
    );
    const options = "mode=0755";
    return [...parents.map((path) => ({ kind: "temporary", path, options }) as const), ...binds];
  }

  /** The mounts for a container. */
  get containerMounts(): readonly ContainerMount[] {
    return this.#places().map(({ source, path, uid, gid, mode }) => ({
      kind: "secret",
      source,
      path,
      ...(uid !== undefined && { uid }),
      ...(gid !== undefined && { gid }),
      ...(mode !== undefined && { mode }),
    }));
  }

  get #mounts(): readonly PreparedFile[] {
    return this.#files.mounts ?? [];
  }

  #places(): readonly (Omit<PreparedFile, "content"> & { readonly source: string })[] {
    const { credentials } = this;
    return [
      ...(credentials === undefined ? [] : [{ source: credentials, path: this.credentialsPath }]),
      ...this.#mounts.map((file, index) => ({
        ...file,
        source: join(this.#root, "files", `${index}`),
      })),
    ];
  }

  async #write(owner: Owner | undefined): Promise<void> {
    // The rename at the end lets a later supervisor rely on the directory being complete.
    const draft = `${this.#root}.new`;
    await rm(draft, { recursive: true, force: true });
    await mkdir(draft);
    await chmod(draft, 0o711);
    // Other users must not reach a file here, even if its mode lets them read it.
    await mkdir(join(draft, "files"), { mode: 0o700 });
    for (const [index, file] of this.#mounts.entries()) {
      if (!isAbsolute(file.path)) throw new Error(`cannot mount at ${file.path}: not absolute`);
      const own = owner && { uid: file.uid ?? owner.uid, gid: file.gid ?? owner.gid };
      await put(join(draft, "files", `${index}`), file.content, file.mode ?? 0o400, own);
    }
    if (this.credentials !== undefined) await this.#writeCredentials(draft, owner);
    await rm(this.#root, { recursive: true, force: true });
    await rename(draft, this.#root);
  }

  async #writeCredentials(draft: string, owner: Owner | undefined): Promise<void> {
    const directory = join(draft, "credentials");
    await mkdir(directory, { mode: 0o700 });
    const all = new Map<string, Uint8Array>([
      ...(await readCredentials(this.#settings)),
      ...Object.entries(this.#files.credentials ?? {}),
    ]);
    for (const [name, content] of all) {
      if (/^\.{0,2}$|\//.test(name)) throw new Error(`invalid credential name "${name}"`);
      await put(join(directory, name), content, 0o400, owner);
    }
    if (owner) await chown(directory, owner.uid, owner.gid);
  }
}

async function put(
  path: string,
  content: Uint8Array,
  mode: number,
  owner: Owner | undefined,
): Promise<void> {
  await writeFile(path, content, { mode: 0o400, flag: "wx" });
  if (owner) await chown(path, owner.uid, owner.gid);
  await chmod(path, mode);
}
