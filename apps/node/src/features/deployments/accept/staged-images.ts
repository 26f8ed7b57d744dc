/**
 * The images that an `up` builds or pulls are staged in its record. They become the project's own
 * digests all at once: with the first step that deploys one of them, or else at its end. An `up` that is
 * cancelled or refused before that therefore has no effect on the next one.
 */
import { isActiveDeployment } from "@flotilla/client/internal";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import type { Reservations, TagDigests } from "../../images/index.js";
import { tagsIn } from "../plan/pinned-tags.js";
import type { Program, Step } from "../plan/program.js";
import type { DeploymentLog } from "../queue/deployment-log.js";
import type { DeploymentRecord } from "../records.js";

/** Returns the interface through which builds and pulls stage their images in a deployment. */
export function reservationsOf(deployments: DeploymentLog, view: ClusterView): Reservations {
  return {
    refuseEnded: (project, id) => deployments.refuseEnded(project, id),
    async stage(project, id, images) {
      const { revision } = view;
      const added = Object.entries(images).map(([tag, digest]) => [tag, { digest, revision }]);
      await deployments.update(project, id, (known) =>
        isActiveDeployment(known)
          ? { ...known, staged: { ...known.staged, ...Object.fromEntries(added) } }
          : undefined,
      );
      deployments.refuseEnded(project, id);
    },
  };
}

/** Returns the digests that a deployment has staged, by tag. */
export function stagedDigests({ staged = {} }: Pick<DeploymentRecord, "staged">): TagDigests {
  return Object.fromEntries(Object.entries(staged).map(([tag, { digest }]) => [tag, digest]));
}

/** Tells whether a step writes a file with one of the staged images. */
export function usesStaged(
  step: Step | undefined,
  { files }: Program,
  { staged }: DeploymentRecord,
): boolean {
  if (staged === undefined) return false;
  const definition = files[writtenFile(step) ?? ""];
  const pinned = tagsIn(definition ? [definition] : []);
  return Object.entries(staged).some(([tag, { digest }]) => pinned[tag] === digest);
}

function writtenFile(step: Step | undefined): string | undefined {
  if (step?.type === "rollout") return step.unit;
  return step?.type === "put" ? step.file : undefined;
}
