import type { DeploymentInfo, Finding } from "@flotilla/client";
import type { ClusterView } from "../../state/cluster-view.js";
import type { Verdict } from "./decisions.js";
import type { ImageRecord } from "./records.js";
import type { Watch } from "./watches.js";

type Notice = NonNullable<ImageRecord["notice"]>;
type Image = Pick<Watch, "reference" | "pinned">;

/** An update that has ended. */
export interface UpdateFacts extends Image {
  readonly project: string;
  readonly digest: string;
  readonly update: DeploymentInfo | undefined;
  readonly undo: DeploymentInfo | undefined;
}

const TEXT_MAX = 1_000;

const short = (digest: string): string => digest.replace(/^\w+:/, "").slice(0, 12);

/** Reports new images, and the updates that have failed or cannot begin. */
export function autoUpdateFindings(view: ClusterView): Finding[] {
  return [...view.records.autoUpdate].flatMap(([project, { value }]) =>
    Object.entries(value.images).flatMap(([reference, { notice }]): Finding | [] => {
      if (notice === undefined) return [];
      const { code, digest, what, hint } = notice;
      const severity = code === "auto-update-failed" ? "error" : "warning";
      const key = digest ? `${reference}@${digest}` : reference;
      return { severity, code, where: `project ${project}`, key, what, hint };
    }),
  );
}

/** Describes a new digest of a tag that is only watched. */
export function availableNotice(
  project: string,
  { reference, pinned, groups }: Watch,
  digest: string,
): Notice {
  const services = groups.map(({ service }) => service).join(" ");
  const what = `${reference} has a new image, ${short(digest)}; the project runs ${short(pinned)}`;
  const hint = `flotilla compose -p ${project} up --pull always --checkpoint ${services}`;
  return { code: "image-update-available", digest, pinned, what, hint };
}

/** Describes a check or an update that has changed nothing, and will be repeated. */
export function blockedNotice({ reference, pinned }: Image, cause: string): Notice {
  const what = `${reference} was not updated: ${cause}`.slice(0, TEXT_MAX);
  const hint = "nothing was changed; fix the cause, and the next check tries again";
  return { code: "auto-update-blocked", digest: "", pinned, what, hint };
}

/** Describes a new version that has failed. */
export function failedNotice(
  { project, reference, digest, pinned, update, undo }: UpdateFacts,
  verdict: Extract<Verdict, { cause: string }>,
): Notice {
  const compose = `flotilla compose -p ${project}`;
  const rollback = `${compose} rollback${update?.checkpointOf ? ` --data ${update.checkpointOf}` : ""}`;
  const hasData = undo?.checkpointOf !== undefined;
  const failed = update?.services.find(({ failure }) => failure)?.service;
  const logs = `${compose} logs${failed ? ` ${failed}` : ""} shows why it failed`;
  const replaced = hasData ? `; the data that it left is checkpoint ${undo.checkpointOf}` : "";
  const [result, hint] =
    verdict.type === "kept"
      ? [verdict.why, `${logs}; ${rollback} returns to the state before it`]
      : [
          `the previous version${hasData ? " and its data were" : " was"} restored`,
          `nothing needs doing; ${logs}${replaced}`,
        ];
  const what = `the update to ${reference} (${short(digest)}) failed, and ${result}: ${verdict.cause}`;
  return {
    ...{ code: "auto-update-failed", digest, pinned, what: what.slice(0, TEXT_MAX) },
    hint: `${hint}; this image is not tried again`,
  };
}
