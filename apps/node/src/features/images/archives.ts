import { join } from "node:path";
import { NodeError } from "../../errors.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { imageUsers } from "./pins.js";

/** Returns the digests of the images that are tagged or in use, and that came from no registry. */
export function imagesWithoutRegistry(view: ClusterView): string[] {
  const tagged = [...view.records.imageTag.values()].map(({ value }) => value.digest);
  return [...new Set([...tagged, ...imageUsers(view).keys()])].filter((digest) => {
    const record = view.records.image.get(digest)?.value;
    return record !== undefined && record.origin === undefined;
  });
}

/** Adds an image from an archive to a data directory whose daemon is not running. */
export async function loadImageArchive(
  dataDirectory: string,
  digest: string,
  archive: AsyncIterable<Uint8Array>,
): Promise<void> {
  const { openImageStore } = await import("@flotilla/image");
  const { keepImage } = await import("./service/kept.js");
  await using store = await openImageStore({ directory: join(dataDirectory, "images") });
  await using lease = store.lease();
  await store.load(archive, { lease, platform: "any", mapTag: () => undefined });
  if ((await store.get(digest)) === undefined) {
    throw new NodeError("failed", "the archive has another image");
  }
  await keepImage(store, digest);
}
