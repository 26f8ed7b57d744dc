import { factsOf } from "../../../state/units/definitions.js";
import { requireNetworks } from "../../network/index.js";
import { resourceId, resourcesOf } from "../../projects/index.js";
import type { Planned } from "../protection/candidate.js";
import type { Parts } from "./parts.js";

/** Throws NodeError if a file that a deployment writes joins an external network that does not exist. */
export function requireExternalNetworks(
  { request, program, state: { project }, caller }: Planned,
  parts: Pick<Parts, "view" | "models" | "ownership">,
): void {
  const { ownership } = parts;
  if (request.action !== "up" && request.action !== "rollback") return;

  // Only an `up` from files says which networks are external. The project remembers that for the others.
  const stated = request.action === "up" ? request.external?.network : undefined;
  const remembered = ownership.project(project)?.external ?? [];
  const ids = stated?.map((name) => resourceId({ kind: "network", name })) ?? remembered;
  const external = ids.filter((id) => id.startsWith("network/"));
  if (external.length === 0) return;

  const names = Object.values(program.files)
    .flatMap((definition) => factsOf(definition).model ?? [])
    .flatMap((model) => resourcesOf(model))
    .flatMap((resource) => (external.includes(resourceId(resource)) ? resource.name : []));
  requireNetworks({ project, names, isLimited: caller.project !== undefined }, parts, ownership);
}
