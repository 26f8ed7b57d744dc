import { randomBytes } from "node:crypto";
import { mkdtemp, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { sleep } from "@flotilla/internal";
import { withLimit } from "../../../limited.js";
import { PassLoop } from "../../../pass-loop.js";
import { RetryDelay } from "../../../retry-delay.js";
import { isTrial } from "../../../state/membership/trial.js";
import { encodeRecord } from "../../../state/records.js";
import { putOp, unchanged } from "../../../state/writes/registry.js";
import { sealFiles } from "../cluster-state.js";
import type { BackupContext } from "../context.js";
import type { Director } from "../controller/director.js";
import { noteRestore } from "../controller/note-restore.js";
import { openRestic, readAccess } from "../credentials.js";
import { mayBeDamaged } from "../damage.js";
import { CLUSTER } from "../items.js";
import { SETTINGS } from "../records.js";
import { listSnapshots } from "../restic/snapshots.js";
import { savePath } from "../restic/transfer.js";
import { outdatedAccess } from "../retention.js";
import { makerOf, mayBeCopy, type Settings, settingsOf } from "../settings.js";
import {
  ACCESS,
  ACCESS_FILE,
  type AccessMark,
  type AccessState,
  accessLineage,
  carriedKinds,
  formatMark,
  needsSave,
  readAccessState,
} from "./access-state.js";

/** No view has the join tokens, so the leader asks the store this often. */
const POLL_MS = 5_000;
/** The pauses after a look at the state and after a save. The changes of that time share one snapshot. */
const PAUSE_MS = { look: 500, save: 2_000 };
const RETRY_MS = { first: 2_000, max: 60_000 };
const SAVE_MS = 120_000;
/** Each backup deletes the snapshots before it. Without one, this many cause their deletion. */
const SNAPSHOTS_MAX = 50;

/** The kinds from which the rest of the state is derived. */
const SOURCES = ["member", "project", "declaration", "secret", "unit", "ingressHold"] as const;

const silent = async (): Promise<void> => undefined;

/**
 * Saves the access state after each change, on the leader. It is no operation, because a revocation must
 * wait for no backup. A failure is retried, and becomes a finding.
 */
export class AccessSaver implements AsyncDisposable {
  readonly #director: Director;
  readonly #isLeading: () => boolean;
  readonly #loop: PassLoop;
  readonly #stopWatching: () => void;
  readonly #retry = new RetryDelay(RETRY_MS);
  /** The version of the records when the repository last had their state. */
  #settled: string | undefined;
  /** The last state that the repository is known to have. */
  #saved: { readonly state: AccessState; readonly digest: string } | undefined;
  #unexpired = 0;

  constructor(director: Director, isLeading: () => boolean) {
    const { view, log } = director;
    this.#director = director;
    this.#isLeading = isLeading;
    this.#loop = new PassLoop({
      task: "save passwords and revocations to the backup repository",
      pass: () => this.#pass(),
      intervalMs: POLL_MS,
      log,
      rest: { when: () => !this.#isWanted(), until: [view] },
    });

    let seen = this.#viewVersion();
    this.#stopWatching = view.onChange(() => {
      if (!this.#isWanted() || this.#viewVersion() === seen) return;
      seen = this.#viewVersion();
      this.#loop.wake();
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stopWatching();
    await this.#loop[Symbol.asyncDispose]();
  }

  /** Before the first backup, there is nothing to restore. */
  #isWanted(): boolean {
    const { view } = this.#director;
    const results = view.records.backupResult;
    const hasBackup = results.has(ACCESS) || results.get(CLUSTER)?.value.last !== undefined;
    return hasBackup && this.#isLeading() && view.connected && !isTrial(view);
  }

  #viewVersion(): number {
    const carried = carriedKinds(this.#director).map(([kind]) => kind);
    return this.#director.view.versionOf(...carried, ...SOURCES, "backupResult");
  }

  async #pass(): Promise<void> {
    const { closing } = this.#director;
    if (!this.#isWanted()) return;
    try {
      const pauseMs = await withLimit(closing, SAVE_MS, (signal) => this.#saveIfChanged(signal));
      this.#retry.reset();
      if (pauseMs > 0) await sleep(pauseMs, closing);
    } catch (error) {
      await sleep(this.#retry.next(), closing);
      if (!closing.aborted) throw error;
    }
  }

  /** Resolves to the pause before the next pass. */
  async #saveIfChanged(signal: AbortSignal): Promise<number> {
    const director = this.#director;
    const { view, store, keys } = director;
    const pki = { prefix: true, keysOnly: true, signal };
    const { kvs } = await store.range(`${keys.privatePrefix}pki/`, pki);
    const version = [this.#viewVersion(), ...kvs.map(({ modRevision }) => modRevision)].join();
    if (version === this.#settled) return 0;

    await noteRestore(director);
    const { state, mark } = await readAccessState(director, signal);
    const settings = settingsOf(view);
    const digest = view.records.backupResult.get(ACCESS)?.value.access?.digest;
    if (digest === mark.digest) this.#saved = { state, digest };
    // A backup or another leader may have saved a state that this one has not seen.
    const saved = this.#saved?.digest === digest ? this.#saved?.state : undefined;
    const isSaved = saved !== undefined && !needsSave(saved, state);
    if (settings === undefined || isSaved) {
      this.#settled = version;
      return PAUSE_MS.look;
    }

    await saveSnapshot(director, settings, { state, mark }, signal);
    await recordSaved(director, settings, mark);
    this.#saved = { state, digest: mark.digest };
    if (++this.#unexpired >= SNAPSHOTS_MAX) await this.#expire(settings);
    return PAUSE_MS.save;
  }

  /** A deletion locks the repository, so it is an operation. If that cannot run now, the next save tries. */
  async #expire({ credentials, lineage }: Settings): Promise<void> {
    const director = this.#director;
    const { view, operations } = director;
    if (mayBeCopy(view) || mayBeDamaged(view) || view.records.backupOperation.size > 0) return;

    const intent = { type: "clean-up", credentials, machines: [], results: [] };
    await operations.run(intent, silent, async ({ signal }) => {
      await using restic = await openRestic(director, credentials, "owner", signal);
      const ids = outdatedAccess(await listSnapshots(restic, signal), lineage).map(({ id }) => id);
      if (ids.length > 0) await restic.run(["forget", ...ids.slice(0, 1_000)], { signal });
    });
    this.#unexpired = 0;
  }
}

async function saveSnapshot(
  context: BackupContext,
  { credentials, lineage }: Settings,
  { state, mark }: { readonly state: AccessState; readonly mark: AccessMark },
  signal: AbortSignal,
): Promise<void> {
  const { password } = await readAccess(context, credentials, "owner", signal);
  await using restic = await openRestic(context, credentials, "owner", signal);
  const directory = await mkdtemp(join(restic.scratch, "access-"));
  await writeFile(join(directory, ACCESS_FILE), JSON.stringify(state), { mode: 0o600 });
  await sealFiles(directory, [ACCESS_FILE], password);

  const tags = {
    ...makerOf(context),
    lineage: accessLineage(lineage),
    backup: randomBytes(4).toString("hex"),
    began: new Date().toISOString(),
    items: "0",
    item: "draft",
    access: formatMark(mark),
  };
  const options = { signal, report: silent, label: ACCESS, tags, isUrgent: true };
  await savePath(restic, directory, options);
}

/** Records that the repository of these settings has an access state, unless it has a later one. */
export async function recordSaved(
  { view, store, keys }: BackupContext,
  { repositoryId }: Pick<Settings, "repositoryId">,
  access: AccessMark,
): Promise<void> {
  const known = view.records.backupResult.get(ACCESS);
  const settings = view.records.backupSettings.get(SETTINGS);
  if (settings?.value.repositoryId !== repositoryId) return;
  if ((known?.value.access?.revision ?? 0) > access.revision) return;

  // After a conflict, the record may name an older state. That only causes another save.
  const key = keys.of("backupResult", ACCESS);
  const result = { attemptedAt: Date.now(), failures: 0, access };
  const { revision } = await store.txn({
    compare: [unchanged(keys.of("backupSettings", SETTINGS), settings.modRevision)],
    success: [putOp(key, encodeRecord("backupResult", result))],
  });
  await view.reaches(revision);
}
