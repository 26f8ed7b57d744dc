import { createReadStream, existsSync } from "node:fs";
import { readdir, rm, stat } from "node:fs/promises";
import { join } from "node:path";
import type { Readable } from "node:stream";
import { isOneOf, messageOf } from "@flotilla/internal";
import { makeDirectories } from "@flotilla/internal/node";
import { type OpenRelease, openRelease, UpdateError } from "@flotilla/update";
import { NodeError } from "../../errors.js";
import { encodeRecord, type Records } from "../../state/records.js";
import { deleteOp, putOp, unchanged } from "../../state/writes/registry.js";
import { conflict, latestUpdate, trustedKeys, type UpdateContext } from "./context.js";

/** Publishing one more removes the oldest. */
const RELEASES_MAX = 8;
/** A file without a record may belong to a transfer until it is this old. */
const ORPHAN_MS = 600_000;

/** Requests to other machines. */
export interface ReleasePeers {
  /** Opens a machine's copy of a release file. */
  open(machine: string, id: string, signal: AbortSignal): Promise<Readable>;
  /** Has a machine fetch a copy. */
  replicate(machine: string, id: string, signal: AbortSignal): Promise<void>;
}

/** The cluster's release files. They travel between machines by ID, and are verified on arrival. */
export class ReleaseStore {
  readonly #context: UpdateContext;
  readonly #directory: string;
  readonly #peers: ReleasePeers;

  constructor(context: UpdateContext, directory: string, peers: ReleasePeers) {
    this.#context = context;
    this.#directory = directory;
    this.#peers = peers;
  }

  /** Opens this machine's copy. Throws `not-found` if there is none. */
  read(id: string): Readable {
    if (this.#has(id)) return createReadStream(this.#path(id));
    throw new NodeError("not-found", "the release is not on this machine");
  }

  /** Calls `use` with this machine's copy. A copy that turns out to be damaged is deleted. */
  async with(id: string, use: (file: OpenRelease) => Promise<void>): Promise<void> {
    const stream = this.read(id);
    try {
      await use(await openRelease(stream, trustedKeys(this.#context.view)));
    } catch (error) {
      const isDamaged =
        UpdateError.is(error) && isOneOf(error.code, ["bad-signature", "invalid-release"]);
      if (isDamaged) await rm(this.#path(id), { force: true });
      throw error;
    } finally {
      stream.destroy();
    }
  }

  /** Verifies and stores a release file, records it, and copies it to up to two other machines. */
  async publish(
    source: AsyncIterable<Uint8Array>,
    signal: AbortSignal,
  ): Promise<Records["release"]> {
    const { store, keys, view, machineId, log } = this.#context;
    const file = await openRelease(source, trustedKeys(view));
    const { sha256: _, format: readsFormat, ...release } = file.release;
    const { id, version, architecture, kind } = release;
    const published = [...view.records.release.values()].map(({ value }) => value);
    const others = published.filter((other) => other.id !== id);
    const isTwin = (other: Records["release"]): boolean =>
      other.version === version && other.architecture === architecture && other.kind === kind;
    if (others.some(isTwin)) {
      const message = `a different release ${version} for ${architecture} is already published`;
      throw conflict(message, "sign it with another --release-version");
    }
    await this.#save(file);
    const record = { ...release, readsFormat, publishedAt: Date.now(), origin: machineId };
    const key = keys.of("release", id);
    const latest = latestUpdate(view);
    const inUse = [latest, ...(latest?.earlier ?? [])].map((update) => update?.version);
    const expired = others
      .sort((a, b) => b.publishedAt - a.publishedAt)
      .slice(RELEASES_MAX - 1)
      .filter((other) => view.canReadAll("update") && !inUse.includes(other.version));
    const { revision } = await store.txn({
      compare: [unchanged(key, view.records.release.get(id)?.modRevision ?? 0)],
      success: [
        putOp(key, encodeRecord("release", record)),
        ...expired.map((other) => deleteOp(keys.of("release", other.id))),
      ],
    });
    await view.reaches(revision);
    const replicate = (machine: string): Promise<void> =>
      this.#peers.replicate(machine, id, signal).catch((error: unknown) => {
        log.warn({ machine, version, reason: messageOf(error) }, "cannot replicate a release");
      });
    await Promise.all(this.#sources(id).slice(0, 2).map(replicate));
    return record;
  }

  /** Gets a copy from another machine, unless this one has it. */
  async fetch(id: string, signal: AbortSignal): Promise<void> {
    if (this.#has(id)) return;
    let reason = "no machine that is up has it; publish it again";
    for (const machine of this.#sources(id)) {
      let stream: Readable | undefined;
      try {
        stream = await this.#peers.open(machine, id, signal);
        const file = await openRelease(stream, trustedKeys(this.#context.view));
        if (file.release.id !== id) throw new Error("a machine sent another release");
        return await this.#save(file);
      } catch (error) {
        signal.throwIfAborted();
        if (!NodeError.is(error) || error.code !== "not-found") reason = messageOf(error);
        if ((error as NodeJS.ErrnoException).code === "ENOSPC") break;
      } finally {
        stream?.destroy();
      }
    }
    throw new NodeError("failed", `cannot download the release: ${reason}`);
  }

  /** Deletes the files of releases that are no longer published, and of interrupted transfers. */
  async collect(): Promise<void> {
    const { view } = this.#context;
    for (const name of await readdir(this.#directory).catch(() => [])) {
      if (!view.isAbsent("release", name)) continue;
      const { mtimeMs } = await stat(this.#path(name));
      if (Date.now() - mtimeMs > ORPHAN_MS) await rm(this.#path(name), { force: true });
    }
  }

  /** Other machines, with those first that have installed or received the release, then managers. */
  #sources(id: string): string[] {
    const { view, machineId } = this.#context;
    const { release, updateReport, member } = view.records;
    const rank = (machine: string): number => {
      if (updateReport.get(machine)?.value.current.id === id) return 0;
      if (release.get(id)?.value.origin === machine) return 1;
      return member.get(machine)?.value.role === "manager" ? 2 : 3;
    };
    return [...view.machines.keys()]
      .filter((machine) => machine !== machineId)
      .sort((a, b) => rank(a) - rank(b));
  }

  async #save(file: OpenRelease): Promise<void> {
    await makeDirectories(this.#directory);
    await file.saveAs(this.#path(file.release.id));
  }

  #has(id: string): boolean {
    return /^[0-9a-f]{32}$/.test(id) && existsSync(this.#path(id));
  }

  #path(name: string): string {
    return join(this.#directory, name);
  }
}
