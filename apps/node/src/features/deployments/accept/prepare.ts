/** The steps that precede the transaction which accepts a deployment. None of them changes a service. */
import { NodeError } from "../../../errors.js";
import { admit } from "./admission.js";
import type { Accepted, Admitted, Reserved } from "./handlers/handler.js";
import { tagsToSet, withTagsInCommit } from "./image-tags.js";
import type { Parts } from "./parts.js";
import { existingResources } from "./program-claims.js";
import { stagedDigests } from "./staged-images.js";

/** Applies the checks that depend on the caller, and pins the files. It precedes every write. */
export async function check(
  reserved: Reserved,
  parts: Pick<Parts, "view" | "models" | "confinement" | "ownership" | "resolvers" | "guard">,
): Promise<Admitted> {
  const before = existingResources(parts.view);
  const { program, warnings } = await admit(reserved, parts);
  parts.guard.checkReservation(reserved);
  const existing = new Set([...before, ...existingResources(parts.view)]);
  return { ...reserved, program, warnings, existing };
}

/** Repeats the plan's warnings in the deployment. Only for an `up` do all clients show the plan first. */
export function withPlanWarnings(admitted: Admitted): Admitted {
  return { ...admitted, warnings: [...admitted.warnings, ...admitted.program.plan.warnings] };
}

/** Chooses the project's next digests from the pinned files. A program with data commits them itself. */
export function chooseTags(admitted: Admitted, { view }: Pick<Parts, "view">): Accepted {
  const { program, stored } = admitted;
  const tags = tagsToSet(admitted, program, view, stagedDigests(stored.record));
  const committing = withTagsInCommit(program, tags);
  return committing ? { ...admitted, program: committing } : { ...admitted, tags };
}

/** Another request with the same deployment ID has stored its program first. */
export class SubmittedTwice extends NodeError {}

/** Stores the program. If a submission is sent twice at once, only one gets beyond this step. */
export async function storeProgram(
  { stored, program }: Admitted,
  { deployments }: Pick<Parts, "deployments">,
): Promise<void> {
  if (await deployments.saveProgram(stored, program)) return;
  const message = `deployment ${stored.id} is being submitted already`;
  throw new SubmittedTwice("project-conflict", message);
}
