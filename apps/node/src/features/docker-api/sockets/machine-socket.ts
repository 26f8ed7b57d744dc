import { once } from "node:events";
import { chmod, chown, lstat, rm, stat } from "node:fs/promises";
import type { Server } from "node:http";
import { messageOf } from "@flotilla/internal";
import { isListening } from "./probe.js";

/** Linux's limit on the path of a unix socket (unix(7)), including the terminating NUL. */
const PATH_BYTES_MAX = 108;

/** A socket for programs on the machine. Until it is shared, only the daemon's user can open it. */
export class MachineSocket {
  readonly path: string;
  /** The reason why it is not served. */
  problem: string | undefined;
  readonly #server: Server;
  readonly #opened: Promise<void>;

  constructor(path: string, server: Server) {
    this.path = path;
    this.#server = server;
    this.#opened = this.#listen().catch((error: unknown) => {
      this.problem = messageOf(error);
    });
  }

  /** Tells whether a real Docker listens at a path. On request, this socket has that path instead. */
  async isDockerAt(path: string): Promise<boolean> {
    await this.#opened;
    const identityOf = (file: string): Promise<string | undefined> =>
      stat(file).then(
        ({ dev, ino }) => `${dev} ${ino}`,
        () => undefined,
      );
    const isOwn =
      this.#server.listening && (await identityOf(path)) === (await identityOf(this.path));
    return !isOwn && isListening(path);
  }

  /** Gives the socket an owner, a group and a mode, so that other users can open it. */
  async share(uid: number, gid: number, mode: number): Promise<void> {
    await this.#opened;
    if (!this.#server.listening) return;
    const now = await stat(this.path);
    if (now.uid === uid && now.gid === gid && (now.mode & 0o777) === mode) return;
    // The new group must not get the old mode meanwhile.
    await chmod(this.path, mode & 0o600);
    await chown(this.path, uid, gid);
    await chmod(this.path, mode);
  }

  async close(): Promise<void> {
    await this.#opened;
    this.#server.close();
    this.#server.closeAllConnections();
  }

  async #listen(): Promise<void> {
    const { path } = this;
    if (Buffer.byteLength(path) >= PATH_BYTES_MAX) throw new Error("the path is too long");
    const existing = await lstat(path).catch(() => undefined);
    if (existing && !existing.isSocket()) throw new Error("it exists and is not a socket");
    if (await isListening(path)) throw new Error("another program listens there");
    await rm(path, { force: true });
    await once(this.#server.listen(path), "listening");
    await chmod(path, 0o600);
  }
}
