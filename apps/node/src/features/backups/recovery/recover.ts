import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { refuseUnaccepted } from "../../../api/acceptance.js";
import { NodeError } from "../../../errors.js";
import { refuseNewerBackup } from "../../../state/data-version.js";
import { registryKeys } from "../../../state/keys.js";
import { loadImageArchive } from "../../images/index.js";
import { applyAccess } from "../access/apply-access.js";
import { laterAccess, readNewestAccess } from "../access/newest-access.js";
import { type Manifest, STORE_FILE, unsealState } from "../cluster-state.js";
import { IMAGE_FILE } from "../controller/save-cluster.js";
import { workDirectory } from "../credentials.js";
import { lastStates, restoredAt } from "../history.js";
import { CLUSTER } from "../items.js";
import { Notices } from "../notices.js";
import { newestComplete, partialNotices } from "../partial.js";
import { isStreamDamaged } from "../restic/check.js";
import { redact } from "../restic/errors.js";
import { Restic } from "../restic/restic.js";
import {
  findBackup,
  listSnapshots,
  newestByItem,
  type Snapshot,
  withoutIncomplete,
} from "../restic/snapshots.js";
import { readStream, restoreFiles } from "../restic/transfer.js";
import { isUploadCopy } from "../upload-copies.js";
import { Losses } from "./losses.js";
import { type RecoveryOptions, rethrowFor } from "./options.js";
import { describeMachines, editRecords, forgetLinks, listWorkers } from "./rehome.js";
import { restoreItems } from "./restore-items.js";
import { editSnapshot } from "./saved-store.js";

/** The files that `flotillad init --restore` takes. Disposing of it deletes them. */
export interface Recovery extends AsyncDisposable {
  readonly store: string;
  readonly clusterKey: string;
  /** What the user still has to do. */
  readonly notes: readonly string[];
}

/**
 * Puts a backup's volumes, paths and images on an empty machine, and returns a store in which they
 * belong to it. No daemon runs yet, so no unit can start before its data is complete.
 */
export async function recover(options: RecoveryOptions): Promise<Recovery> {
  const { repository, dataDirectory, machine, skipData, isTrial, say } = options;
  const { signal } = new AbortController();
  const work = workDirectory(dataDirectory);
  const restic = await Restic.open(repository, work);
  try {
    const all = await listSnapshots(restic, signal);
    const state = chooseState(all, options);
    say(`Restoring cluster ${state.cluster} from backup ${state.backup} of ${state.began}.`);
    const directory = join(restic.scratch, CLUSTER);
    await mkdir(directory);
    await restoreFiles(restic, state.id, directory, signal).catch(
      rethrowFor("the cluster's state"),
    );
    const manifest = await unsealState(directory, repository.password);

    const good = withoutIncomplete(all, manifest.incomplete);
    const newest =
      options.backup === undefined ? newestComplete(good, state) : newestByItem(good, state);

    // Nothing waits for these if they have no backup. An override or a copy has its upload, and a retired link no user.
    const unsaved = manifest.items.filter((item) => !newest.has(item.key));
    const staleLinks = skipData ? [] : unsaved.filter((item) => item.isRetiredLink);
    const ignored = [
      ...staleLinks,
      ...unsaved.filter((item) => item.isOverride || isUploadCopy(item)),
    ];
    const items = manifest.items.filter((item) => !ignored.includes(item));
    const used = skipData ? [] : items.flatMap(({ key }) => newest.get(key) ?? []);
    const notices = new Notices();
    notices.add(...partialNotices(used, { good, items, skipDamaged: options.skipDamaged }));
    const access = await readNewestAccess(restic, laterAccess(all, state), repository.password);
    notices.add(...access.consequences);
    refuseUnaccepted(notices.consequences, options);

    const texts = [...notices.warnings, ...notices.consequences.map(({ message }) => message)];
    const notes = texts.map((text) => `${text}.`);
    const losses = new Losses(options, notes);

    const store = join(directory, "restored.db");
    await editSnapshot(join(directory, STORE_FILE), store, dataDirectory, async (savedStore) => {
      await refuseNewerBackup(savedStore, registryKeys(manifest.keyPrefix));
      const images = await restoreImages(restic, manifest, all, options, notes, losses);
      await forgetLinks(savedStore, manifest, staleLinks);
      const workers = await listWorkers(savedStore, manifest);
      const machines = await describeMachines(savedStore, manifest, state.time);
      const data = await restoreItems(
        restic,
        { items, newest, workers, machines },
        options,
        losses,
      );
      notes.push(...data.notes);
      for (const { name, reason } of manifest.omitted ?? []) {
        notes.push(`${name} is in no backup: ${reason}.`);
      }

      if (access.found !== undefined) {
        say(`Applying the passwords and revocations up to ${access.found.began}.`);
        notes.push(...(await applyAccess(savedStore, manifest, access.found.state)));
      }

      const restored = {
        machine,
        manifest: { ...manifest, items },
        copies: data.copies,
        images,
        newest,
        keepsMachines: skipData,
        isTrial,
      };
      notes.push(...(await editRecords(savedStore, restored)));
    });

    await losses.save();

    const clusterKey = join(directory, "cluster.key");
    await writeFile(clusterKey, manifest.clusterKey, { mode: 0o600 });
    return {
      store,
      clusterKey,
      notes,
      [Symbol.asyncDispose]: () => restic[Symbol.asyncDispose](),
    };
  } catch (error) {
    await restic[Symbol.asyncDispose]();
    throw error;
  }
}

function chooseState(all: readonly Snapshot[], { backup, repository }: RecoveryOptions): Snapshot {
  const states = all.filter(({ item }) => item === CLUSTER);
  const candidates = lastStates(states);
  if (backup === undefined && candidates.length > 1) {
    throw new NodeError("bad-option", "the repository has backups of several clusters", {
      hint: `choose one with --backup: ${candidates.map(describeChoice).join(", ")}`,
    });
  }
  const state = backup === undefined ? candidates[0] : findBackup(states, backup);
  if (state !== undefined) return state;
  throw new NodeError(
    "not-found",
    `repository ${redact(repository.location)} has no backup of a cluster`,
    {
      hint: "give the repository of flotilla backup configure",
    },
  );
}

function describeChoice(state: Snapshot): string {
  const time = restoredAt(state);
  const origin = time === undefined ? "" : ` as restored at ${new Date(time).toISOString()}`;
  return `${state.backup} (cluster ${state.cluster}${origin}, ${state.began})`;
}

async function restoreImages(
  restic: Restic,
  manifest: Manifest,
  all: readonly Snapshot[],
  { dataDirectory, say }: RecoveryOptions,
  notes: string[],
  losses: Losses,
): Promise<string[]> {
  const loaded: string[] = [];
  for (const digest of manifest.images) {
    const name = `image ${digest.slice(7, 19)}`;
    const snapshot = all.findLast(({ item, images }) => item === "image" && images === digest);
    if (snapshot === undefined) {
      notes.push(`The backup lacks ${name}. Build or load it again.`);
      losses.add(name);
      continue;
    }
    say(`Restoring ${name}`);
    const load = (archive: AsyncIterable<Uint8Array>) =>
      loadImageArchive(dataDirectory, digest, archive);
    const { signal } = new AbortController();
    try {
      await readStream(restic, snapshot.id, IMAGE_FILE, load, signal);
      loaded.push(digest);
    } catch (error) {
      if (!(await isStreamDamaged(restic, snapshot.id, IMAGE_FILE, signal)))
        rethrowFor(name)(error);
      await losses.skip(name, "Build or load it again.").catch(rethrowFor(name));
    }
  }
  return loaded;
}
