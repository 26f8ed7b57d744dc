import type { StoredData } from "../../state/placement/placement-constraint.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { neededImages } from "./pins.js";
import { displayName } from "./references.js";

/** Lists the images that are tagged or in use, that one machine holds and no registry can supply. */
export function onlyCopies(view: ClusterView): StoredData[] {
  const { image, imageCopy, imageTag, member } = view.records;
  const holders = new Map<string, string[]>();
  for (const [name, { value }] of imageCopy) {
    const [digest = "", machine = ""] = name.split("/");
    if (value.error !== undefined || member.get(machine)?.value.removed) continue;
    holders.getOrInsert(digest, []).push(machine);
  }
  const single = [...holders].filter(
    ([digest, { length }]) => length === 1 && image.get(digest)?.value.origin === undefined,
  );
  if (single.length === 0) return [];
  const tags = new Map([...imageTag].map(([tag, { value }]) => [value.digest, tag]));
  const users = neededImages(view);
  return single.flatMap(([digest, [machine = ""]]) => {
    const what = `the only copy of image ${displayName(tags.get(digest) ?? digest)}`;
    return tags.has(digest) || users.has(digest) ? [{ machine, what, followsDrain: true }] : [];
  });
}
