import type { ImageUpdate, Warning } from "@flotilla/client";
import { harmless } from "@flotilla/client/internal";
import { NodeError } from "../../../errors.js";
import { displayName } from "../../images/index.js";
import { deployedGroups } from "../../projects/index.js";
import type { UpdateOptions } from "./deployed.js";
import { membersOf } from "./members.js";
import { registryCaller, tagUsersOf } from "./tag-users.js";

/**
 * Moves the tags of a successful update, as a pull by the project would. The project then gets the new
 * images even if it is removed and deployed again, and the old ones can be collected. Returns a warning
 * for each tag that cannot move.
 */
export async function publishTags(
  project: string,
  updates: readonly ImageUpdate[],
  options: UpdateOptions,
): Promise<Warning[]> {
  // An update that has replaced nothing has not confined the services of a limited caller.
  const replaced = updates.filter(({ from, to }) => from !== to);
  if (replaced.length === 0) return [];

  const known = tagUsersOf(membersOf(deployedGroups(project, options), options.view));
  const warnings: Warning[] = [];
  for (const { reference, to } of replaced) {
    const users = known.find((candidate) => candidate.reference === reference);
    if (users === undefined) continue;
    try {
      await options.imageTags.publish(reference, to, project, registryCaller(project, users, {}));
    } catch (error) {
      if (!NodeError.is(error) || error.code === "store-unavailable") throw error;
      warnings.push(
        harmless(`warning: cannot move the tag ${displayName(reference)}: ${error.message}`),
      );
    }
  }
  return warnings;
}
