import { mkdtemp, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import { messageOf } from "@flotilla/internal";
import { saveStore } from "../../../store/save-store.js";
import { ACCESS_FILE, formatMark, readAccessState } from "../access/access-state.js";
import { recordSaved } from "../access/saver.js";
import { formatFor, STORE_FILE, sealState } from "../cluster-state.js";
import type { BackupContext } from "../context.js";
import { readAccess } from "../credentials.js";
import { CLUSTER, listItems, listOmitted } from "../items.js";
import type { Restic } from "../restic/restic.js";
import type { BackupTags } from "../restic/snapshots.js";
import { type Saved, savePath, saveStream } from "../restic/transfer.js";
import { type Judged, verdictsTag } from "../restic/verdicts.js";
import { requireSettings } from "../settings.js";
import { incompleteSnapshots } from "./director.js";
import type { Operation } from "./operations.js";

/** The name of an image's archive in its snapshot. */
export const IMAGE_FILE = "image.tar";

/** The inputs of {@link saveCluster}. */
interface StateRequest {
  readonly tags: BackupTags;
  /** The snapshots of the lineage. */
  readonly judged: readonly Judged[];
  /** Saves even the images that have a snapshot, because a repair may have cost them blobs. */
  readonly savesAllImages: boolean;
}

/**
 * Saves the store and the cluster key, and each image that neither a registry nor the repository
 * has. An image that cannot be saved does not keep the rest out, and is returned as `problem`.
 */
export async function saveCluster(
  context: BackupContext,
  restic: Restic,
  { tags, judged, savesAllImages }: StateRequest,
  operation: Operation,
): Promise<Saved & { readonly problem?: string }> {
  const { view, config, secrets, images } = context;
  const { signal, report, credentials } = operation;
  const directory = await mkdtemp(join(restic.scratch, "state-"));
  const settings = requireSettings(view);
  // A restore takes the store as it is, so that must not be older than the access state.
  const access = await readAccessState(context, signal);
  await writeFile(join(directory, ACCESS_FILE), JSON.stringify(access.state), { mode: 0o600 });
  await saveStore(context.member, join(directory, STORE_FILE), signal);
  const digests = images.withoutRegistry();
  const items = listItems(context);
  const manifest = {
    format: formatFor(items),
    keyPrefix: config["key-prefix"],
    clusterKey: await secrets.exportKey(),
    images: digests,
    items,
    omitted: listOmitted(context),
    incomplete: incompleteSnapshots(view),
  };
  const { password } = await readAccess(context, credentials, "owner", signal);
  await sealState(directory, manifest, password, [ACCESS_FILE]);
  let problem: string | undefined;
  const whole = judged.filter(({ item, content }) => item === "image" && content !== "rewritten");
  for (const digest of digests) {
    if (!savesAllImages && whole.some((one) => one.images === digest)) continue;
    const label = `image ${digest.slice(7, 19)}`;
    try {
      await saveStream(
        restic,
        IMAGE_FILE,
        (input) =>
          images.save(digest, signal, (archive) => pipeline(archive, input, { end: false })),
        { signal, report, label, tags: { ...tags, item: "image", images: digest } },
      );
      await report({ type: "status", text: `saved ${label}` });
    } catch (error) {
      signal.throwIfAborted();
      problem ??= `cannot save ${label}: ${messageOf(error)}`;
    }
  }
  const own = {
    ...tags,
    item: CLUSTER,
    method: "snapshot",
    images: digests.join(" "),
    verdicts: verdictsTag(judged),
    access: formatMark(access.mark),
  };
  const saved = await savePath(restic, directory, { signal, report, label: CLUSTER, tags: own });
  await recordSaved(context, settings, access.mark);
  await report({ type: "status", text: "saved Flotilla's projects and secrets" });
  return { ...saved, ...(problem !== undefined && { problem }) };
}
