import { readFile, rename, writeFile } from "node:fs/promises";
import { join } from "node:path";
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
  copy: v.pipe(v.string(), v.regex(/^[0-9a-z]{16}$/)),
  epoch: v.number(),
  /** The store's revision when this was written. */
  revision: v.number(),
  /** The snapshot that has become an orphaned copy already. */
  kept: v.optional(v.string()),
});
type Source = v.InferOutput<typeof Source>;

/** Turns this machine's last snapshot of a replaced copy into an orphaned copy. */
export class SnapshotKeeper {
  readonly #context: StandbyContext;
  #turn: Promise<unknown> = Promise.resolve();

  constructor(context: StandbyContext) {
    this.#context = context;
  }

  /** It must succeed before any of the volume's snapshots is added or deleted. */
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
    // Earlier releases wrote no file.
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
    await writeFile(`${file}.new`, JSON.stringify(next));
    await rename(`${file}.new`, file);
  }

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

async function readSource(file: string): Promise<Source | undefined> {
  try {
    return v.parse(Source, JSON.parse(await readFile(file, "utf8")));
  } catch {
    return undefined;
  }
}
