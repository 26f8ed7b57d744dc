import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { replaceFile } from "@flotilla/internal/node";
import * as v from "valibot";
import { isRestoredBetween } from "../../../store/restore-store.js";
import { idBefore } from "../../volumes/index.js";
import type { StandbyContext } from "../context.js";
import { SNAPSHOT_GROUP } from "../records.js";
import { mayBeLastCopy, neededSnapshots } from "../rules.js";
import { stateOf } from "../state.js";

/** Lies beside a volume's snapshots, and says which copy they are of. A restored store cannot tell. */
const SOURCE_FILE = ".source";

const Source = v.object({
  /** The ID of the volume copy that the snapshots are of. */
  copy: v.pipe(v.string(), v.regex(/^[0-9a-z]{16}$/)),
  /** The volume's epoch then. 0 stands for an unknown, earlier one. */
  epoch: v.number(),
  /** The store's revision when this was written. */
  revision: v.number(),
  /** The snapshot that has become an orphaned copy already. */
  kept: v.optional(v.string()),
});
type Source = v.InferOutput<typeof Source>;

/**
 * Keeps a standby from deleting the last data of a volume copy that was replaced.
 *
 * A standby holds snapshots of one copy of a volume, their *source*. If another copy takes effect, such as
 * a restored one, the snapshots of that copy displace the earlier ones. If the source's machine is lost,
 * the earlier ones are all that is left of its data. So when the source changes, and `mayBeLastCopy` says
 * so, the keeper first clones the best snapshot into an orphaned copy, which only a user deletes.
 *
 * The file `.source` names the source of the snapshots on the disk. It is rewritten only after the orphan
 * has been reported, so a crash repeats the work and skips none.
 */
export class SnapshotKeeper {
  readonly #context: StandbyContext;
  #turn: Promise<unknown> = Promise.resolve();

  constructor(context: StandbyContext) {
    this.#context = context;
  }

  /**
   * Brings `.source` up to date, and keeps an orphan if one is due. It must succeed before any of the volume's
   * snapshots is added or deleted. It does nothing without the store, and can be repeated.
   */
  settle(name: string): Promise<void> {
    const settled = this.#turn.then(() => this.#settle(name));
    this.#turn = settled.catch(() => undefined);
    return settled;
  }

  async #settle(name: string): Promise<void> {
    const { view, machineId, volumes } = this.#context;
    const { pool, local } = volumes;
    const file = join(await pool.directoryOf(name, SNAPSHOT_GROUP), SOURCE_FILE);
    const known = await readSource(file);
    const { revision } = view;
    const state = view.connected ? stateOf(view, name) : undefined;
    if (state === undefined) return;
    const { id: copy, epoch = 0, machine: primary } = state.home;
    const isRestored = isRestoredBetween(known?.revision ?? 0, revision);
    if (known?.copy === copy && known.epoch === epoch && !isRestored) return;
    const held = (await pool.list(SNAPSHOT_GROUP, name)).map(({ id }) => id);
    // Snapshots of early releases have no source file. They are of the present copy if it still needs one of them.
    const isCurrent = neededSnapshots(state).some((id) => held.includes(id));
    const source = known ?? { copy, epoch: isCurrent ? epoch : 0, revision };
    const mayBeLast = mayBeLastCopy(state, source, {
      machine: machineId,
      isPrimaryUp: view.machines.has(primary),
      isRestored,
      hasSource: known !== undefined && (await local.disk.has({ name, id: known.copy })),
    });
    const kept = mayBeLast ? await this.#keep(name, source, held) : undefined;
    const next: Source = { copy, epoch, revision, kept: kept ?? known?.kept };
    // If a crash undoes this, the work is repeated.
    await replaceFile(file, JSON.stringify(next), { mode: 0o666, isDurable: false });
  }

  /** Makes an orphan of the best complete snapshot among `held`. Returns that snapshot's ID, if there is one. */
  async #keep(name: string, source: Source, held: readonly string[]): Promise<string | undefined> {
    const { view, volumes, log } = this.#context;
    const { pool, local } = volumes;
    // The other volumes of a group have the acknowledged snapshot too, but maybe no later one.
    const acknowledged = [...view.records.standbyReport.values()]
      .flatMap(({ value }) => value.volumes)
      .filter((one) => one.name === name && one.progress.copy === source.copy)
      .flatMap(({ progress }) => progress.shipped?.snapshot ?? []);
    for (const id of [...acknowledged, ...held.toReversed()]) {
      const snapshot = { name, group: SNAPSHOT_GROUP, id };
      if (!(await pool.isComplete(snapshot))) continue;
      if (id === source.kept) return id;
      // If the copy itself turns up, it has later writes, and so must count as the newer one.
      const orphan = { name, id: idBefore(source.copy, id) };
      if (!(await local.disk.has(orphan))) await local.disk.clone(pool.pathOf(snapshot), orphan);
      await local.announce(orphan, { base: id });
      log.info({ volume: name, id: orphan.id }, "kept a standby's snapshot as an orphaned copy");
      return id;
    }
    return undefined;
  }
}

/** Reads a source file. Returns undefined if it is missing or damaged. */
async function readSource(file: string): Promise<Source | undefined> {
  try {
    return v.parse(Source, JSON.parse(await readFile(file, "utf8")));
  } catch {
    return undefined;
  }
}
