import { createHash } from "node:crypto";
import { chmod, mkdtemp, readlink, rm, symlink } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { ContainerError } from "./errors.js";

/** `sun_path` of unix(7) has 108 bytes, one for the NUL. */
const SOCKET_PATH_MAX = 107;

const PREFIX = "flotilla-notify-";

/**
 * The directory of the sd_notify sockets. Units may run as users who cannot enter the state
 * directory, and socket paths must be short. So it is under /run for root, and under the temporary
 * directory otherwise. A link in the state directory lets the next run remove it.
 */
export class NotifyDirectory {
  readonly #link: string;
  /** The directory's path. The directory is created on first use. */
  #place: Promise<string> | undefined;

  private constructor(link: string, place?: string) {
    this.#link = link;
    if (place !== undefined) this.#place = Promise.resolve(place);
  }

  /**
   * Removes the previous run's directory, or reuses it with `keep`. The state directory must be
   * locked.
   */
  static async open(stateDirectory: string, keep = false): Promise<NotifyDirectory> {
    const link = join(stateDirectory, "notify");
    const old = await readlink(link).catch(() => undefined);
    if (keep) return new NotifyDirectory(link, old);
    // The link may have been tampered with, so remove only a directory with our prefix.
    if (old !== undefined && basename(old).startsWith(PREFIX)) {
      await rm(old, { recursive: true, force: true });
    }
    await rm(link, { force: true });
    return new NotifyDirectory(link);
  }

  /** Returns a sandbox's socket path, in a directory that only its user may enter. */
  async pathOf(id: string): Promise<string> {
    this.#place ??= makePlace(this.#link);
    const socket = join(await this.#place, nameOf(id), "notify");
    if (Buffer.byteLength(socket) > SOCKET_PATH_MAX) {
      throw new ContainerError("invalid-argument", `socket path is too long: ${socket}`);
    }
    return socket;
  }

  /** Removes a socket's directory, as the helper would if it had not been lost. */
  async remove(socket: string): Promise<void> {
    await rm(join(socket, ".."), { recursive: true, force: true });
  }

  async close(): Promise<void> {
    const place = await this.#place?.catch(() => undefined);
    if (place !== undefined) await rm(place, { recursive: true, force: true });
    await rm(this.#link, { force: true });
  }
}

function nameOf(id: string): string {
  return createHash("sha256").update(id).digest("hex").slice(0, 16);
}

/** Creates the directory, points `link` at it and returns its path. */
async function makePlace(link: string): Promise<string> {
  const bases = process.geteuid?.() === 0 ? ["/run", tmpdir()] : [tmpdir()];
  for (const base of bases) {
    const path = await mkdtemp(join(base, PREFIX)).catch(() => undefined);
    if (path === undefined) continue;
    // Searchable by anyone who knows a name inside; each subdirectory has its own permissions.
    await chmod(path, 0o711);
    await symlink(path, link);
    return path;
  }
  throw new ContainerError("resources", `no directory for notify sockets in ${bases.join(", ")}`);
}
