import { messageOf, sleep } from "@flotilla/internal";
import { backgroundTask } from "../../background-task.js";
import { NodeError } from "../../errors.js";
import { PassLoop } from "../../pass-loop.js";
import { claimsOn } from "../../state/data/claims.js";
import { encodeRecord, type Records } from "../../state/records.js";
import { putOp, unchanged } from "../../state/writes/registry.js";
import { digestOf, pack, unpack } from "./archive.js";
import { missingHint } from "./catalog.js";
import { conflict, type VolumeContext } from "./context.js";
import { allCopies, type CopyName, copyKey } from "./copies.js";
import { type Destination, placeAtPath } from "./place-at-path.js";
import type { SnapshotPool } from "./snapshots/pool.js";
import { freeBytes } from "./snapshots/pool-file.js";
import { RESERVE_BYTES } from "./snapshots/pool-size.js";
import type { VolumeDisk } from "./volume-disk.js";

/** A copy that a unit has mounted. */
export interface Use extends CopyName {
  readonly subpath?: string | undefined;
  readonly readOnly?: boolean;
  /** The unit is a Compose service. As in Docker, others may write above its subpath. */
  readonly mayNest?: boolean;
}

const UPKEEP_MS = 2_000;
const SPACE_CHECK_BYTES = 32 << 20;

/** The volumes of this machine: their records, their users, and deletion on request. */
export class LocalVolumes implements AsyncDisposable {
  readonly disk: VolumeDisk;
  /** By unit, from the preparation of a start until its last process has exited. */
  readonly uses: Map<string, readonly Use[]> = new Map();
  readonly #context: VolumeContext;
  /** The names of volumes that are being read and must not change, once per reader. */
  readonly #frozen: string[] = [];
  #loop: PassLoop | undefined;
  #isScanned = false;

  constructor(context: VolumeContext, disk: VolumeDisk) {
    this.#context = context;
    this.disk = disk;
  }

  /** Starts the upkeep. `uses` must be complete by then. */
  start(): void {
    const { view, log } = this.#context;
    const loop = new PassLoop({
      task: "maintain this machine's volumes",
      pass: () => this.#upkeep(),
      intervalMs: UPKEEP_MS,
      log,
      rest: { when: () => !this.#hasDiscarded(), until: [view] },
    });
    this.#loop = loop;
    view.onChange(() => {
      if (this.#hasDiscarded()) loop.wake();
    });
    loop.wake();
  }

  usersOf({ name, id }: CopyName): string[] {
    const isIt = (use: Use): boolean => use.name === name && use.id === id;
    return [...this.uses].flatMap(([unit, uses]) => (uses.some(isIt) ? [unit] : []));
  }

  isFrozen(name: string): boolean {
    return this.#frozen.includes(name);
  }

  recordOf(copy: CopyName): Records["volumeCopy"] | undefined {
    const { view, machineId } = this.#context;
    return view.records.volumeCopy.get(copyKey(copy, machineId))?.value;
  }

  /** Reports a copy to the cluster, unless it has a record. */
  async announce(copy: CopyName, record: Records["volumeCopy"] = {}): Promise<void> {
    const { store, keys, view, machineId } = this.#context;
    const name = copyKey(copy, machineId);
    const known = view.records.volumeCopy.get(name);
    // The scan at startup cannot tell the owner of an anonymous volume.
    if (known !== undefined && (known.value.unit !== undefined || !record.unit)) return;
    const key = keys.of("volumeCopy", name);
    const path = await this.disk.targetOf(copy);
    const kind = {
      ...(path && { path }),
      ...((await this.disk.isInPool(copy)) && { snapshots: true }),
    };
    const { revision } = await store.txn({
      compare: [unchanged(key, known?.modRevision ?? 0)],
      success: [putOp(key, encodeRecord("volumeCopy", { ...known?.value, ...record, ...kind }))],
    });
    await view.reaches(revision);
  }

  /** Reports that the successor of a copy, which has this ID, lacks only the last changes. */
  async reportPrecopied(copy: CopyName, id: string, signal: AbortSignal): Promise<void> {
    const { store, keys, view, machineId, log } = this.#context;
    const name = copyKey(copy, machineId);
    const key = keys.of("volumeCopy", name);
    // The move waits for this record, so only its end stops the attempts.
    while (!signal.aborted) {
      const known = view.records.volumeCopy.get(name);
      if (known === undefined || known.value.precopied === id) return;
      const task = backgroundTask(log, `record the volume ${copy.name}`);
      try {
        const { revision } = await store.txn({
          compare: [unchanged(key, known.modRevision)],
          success: [putOp(key, encodeRecord("volumeCopy", { ...known.value, precopied: id }))],
        });
        await view.reaches(revision, signal);
        task.succeeded();
      } catch (error) {
        task.failed(error);
        await sleep(1_000, signal);
      }
    }
  }

  /** Deletes a copy that was prepared and never took effect. */
  async abandon(copy: CopyName): Promise<void> {
    const { store, keys, view, machineId } = this.#context;
    const home = view.lookup("volume", copy.name);
    if (home.type === "unreadable") return;
    if (home.type === "present" && home.record.value.id === copy.id) return;
    await this.disk.delete(copy);
    // The scan at startup may have reported it.
    await store.delete(keys.of("volumeCopy", copyKey(copy, machineId)));
  }

  /** Throws if the copy is not on the disk. */
  async expect(copy: CopyName): Promise<string> {
    const path = this.disk.pathOf(copy);
    // A pool that cannot be mounted is no loss of data, and needs other advice.
    if (await this.disk.isInPool(copy)) await this.disk.pool.open();
    if (await this.disk.has(copy)) return path;
    const place = (await this.disk.targetOf(copy)) ?? path;
    throw new NodeError("not-found", `the data of volume ${copy.name} is missing from ${place}`, {
      hint: missingHint(this.#context, copy.name),
    });
  }

  /** Streams a copy as a tar archive to `send`. Unless `isLive`, no unit may use it meanwhile. */
  async read(
    copy: CopyName,
    { signal, isLive }: { readonly signal: AbortSignal; readonly isLive: boolean },
    send: (archive: AsyncIterable<Uint8Array>) => Promise<void>,
  ): Promise<void> {
    await this.expect(copy);
    await using tree = await this.disk.tree(copy);
    const { directory, dereference } = tree;
    if (isLive) return await send(pack(directory, signal, true, dereference));
    const users = this.usersOf(copy);
    if (users.length > 0) {
      const hint = `run flotilla stop ${users.join(" ")} first, or use --live and accept that files may change while they are read`;
      const verb = users.length === 1 ? "uses" : "use";
      throw conflict(`cannot back up volume ${copy.name}: ${users.join(", ")} ${verb} it`, hint);
    }
    this.#frozen.push(copy.name);
    try {
      await send(pack(directory, signal, false, dereference));
    } finally {
      this.#frozen.splice(this.#frozen.indexOf(copy.name), 1);
    }
  }

  /** Hashes a copy. */
  async digest(copy: CopyName, signal: AbortSignal): Promise<string> {
    await using tree = await this.disk.tree(copy);
    return await digestOf(tree.directory, signal, tree.dereference);
  }

  /**
   * Creates a copy from a tar archive. With `expected`, it is kept only if it has that digest. With
   * `destination`, the files go to that path, and the copy is a link to it.
   */
  async receive(
    copy: CopyName,
    archive: AsyncIterable<Uint8Array>,
    signal: AbortSignal,
    expected?: () => Promise<string>,
    destination?: Destination,
  ): Promise<void> {
    const fill = async (directory: string): Promise<void> => {
      await this.extract(archive, directory, signal);
      if (expected === undefined) return;
      const [own, original] = await Promise.all([digestOf(directory, signal), expected()]);
      if (own === original) return;
      throw conflict(
        "the copy differs from the original",
        "nothing else may write to the volume, and both file systems must support its attributes",
      );
    };
    if (destination === undefined) return this.disk.create(copy, fill);
    await placeAtPath(destination, copy.id, fill, signal);
    await this.disk.link(copy, destination.path);
  }

  /** Extracts a tar archive into the directory of a new copy. Throws before it fills the disk. */
  extract(
    archive: AsyncIterable<Uint8Array>,
    directory: string,
    signal: AbortSignal,
  ): Promise<void> {
    return unpack(whileRoomLasts(archive, directory, this.disk.pool), directory, signal);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#loop?.[Symbol.asyncDispose]();
  }

  /** Tells whether a copy on this machine waits for its deletion. */
  #hasDiscarded(): boolean {
    const { view, machineId } = this.#context;
    for (const [key, { value }] of view.records.volumeCopy) {
      if (value.discard && key.endsWith(machineId)) return true;
    }
    return false;
  }

  async #upkeep(): Promise<void> {
    const { view, store, keys, machineId, log } = this.#context;
    if (!view.connected) return;
    if (!this.#isScanned) {
      for (const copy of await this.disk.list()) await this.announce(copy);
      await this.disk.clearScratch().catch((error: unknown) => {
        log.warn({ reason: messageOf(error) }, "cannot delete incomplete volume copies");
      });
      this.#isScanned = true;
    }
    for (const copy of allCopies(view)) {
      if (!copy.discard || copy.machine !== machineId) continue;
      if (this.usersOf(copy).length > 0 || this.isFrozen(copy.name)) continue;
      if (claimsOn(view, `volume-copy:${copy.name}@${copy.id}`).length > 0) continue;
      await this.disk.delete(copy);
      log.info({ volume: copy.name, id: copy.id }, "deleted a discarded copy of a volume");
      const { revision } = await store.delete(keys.of("volumeCopy", copyKey(copy, machineId)));
      await view.reaches(revision);
    }
  }
}

async function* whileRoomLasts(
  archive: AsyncIterable<Uint8Array>,
  directory: string,
  pool: SnapshotPool,
): AsyncGenerator<Uint8Array> {
  let unchecked = 0;
  for await (const chunk of archive) {
    unchecked += chunk.length;
    if (unchecked >= SPACE_CHECK_BYTES) {
      unchecked = 0;
      if (directory.startsWith(`${pool.directory}/`)) await pool.reserve(RESERVE_BYTES);
      else if ((await freeBytes(directory)) < RESERVE_BYTES) {
        const message = `the machine's disk has less than ${RESERVE_BYTES >> 20} MiB left`;
        throw conflict(message, "free some space, or choose another machine");
      }
    }
    yield chunk;
  }
}
