import type { Announcement } from "@flotilla/client";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { displayName } from "../images/index.js";

/** Describes the automatic updates that have succeeded, among the deployments that the cluster keeps. */
export function updateAnnouncements(view: ClusterView): Announcement[] {
  return [...view.records.deployment].flatMap(([key, { value }]): Announcement | [] => {
    const { isUnattended, phase, updates, at } = value;
    if (!isUnattended || phase !== "done" || updates === undefined) return [];

    const [project, id = ""] = key.split("/");
    const changes = updates.map(({ reference, services, from, to }) => {
      const digests = `from ${displayName(from)} to ${displayName(to)}`;
      return `updated ${services.join(", ")} (${displayName(reference)}) ${digests}`;
    });
    return { id, code: "image-updated", where: `project ${project}`, what: changes.join("; "), at };
  });
}
