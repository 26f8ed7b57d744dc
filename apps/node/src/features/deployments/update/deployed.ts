import { NodeError } from "../../../errors.js";
import type { FeatureContext } from "../../feature.js";
import type { ImageTags } from "../../images/index.js";
import { deployedGroups, type Projects, type UnitGroup } from "../../projects/index.js";

/** The parts of the daemon that checks and updates of images use. */
export interface UpdateOptions
  extends Pick<FeatureContext, "view" | "models">,
    Pick<Projects, "ownership"> {
  readonly imageTags: ImageTags;
}

/** Returns a project's deployed services. Throws NodeError `not-found` if it has none. */
export function requireDeployed(
  project: string,
  options: Omit<UpdateOptions, "imageTags">,
): UnitGroup[] {
  const groups = deployedGroups(project, options);
  if (groups.length > 0) return groups;
  throw new NodeError("not-found", `project ${project} has no deployed services`, {
    hint: "flotilla compose ls lists the projects, and flotilla compose up deploys one",
  });
}
