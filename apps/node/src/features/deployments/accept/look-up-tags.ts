import type { Warning } from "@flotilla/client";
import { concurrently, isOneOf } from "@flotilla/internal";
import type { UnitModel } from "@flotilla/units";
import type { UnitDefinition } from "@flotilla/units/internal";
import { factsOf } from "../../../state/units/definitions.js";
import { withContainers } from "../../../state/units/pods.js";
import { resolveUnit, type UnitResolver } from "../../../state/units/unit-resolver.js";
import { tagsIn } from "../plan/pinned-tags.js";
import type { DefinedService, UnattendedUp } from "../plan/request.js";
import { readSubmitted } from "../plan/submitted.js";

/**
 * Returns an `up` with the digests that its tags have now, for the containers whose Pull= may ask a registry.
 * Throws NodeError `bad-unit` if an image cannot be found.
 */
export async function withTagsLookedUp(
  request: UnattendedUp,
  resolvers: readonly UnitResolver[],
): Promise<UnattendedUp> {
  const containers = request.services.flatMap(askingContainers);
  const questions = new Map(containers.map((model) => [questionOf(model), model.name.name]));

  const warnings = new Set<Warning>();
  const answers: UnitDefinition[] = [];
  await concurrently([...questions], async ([question, unit]) => {
    const content = await resolveUnit(resolvers, unit, question, (line) => void warnings.add(line));
    answers.push(readSubmitted({ unit, content }));
  });
  return { ...request, images: tagsIn(answers), warnings: [...warnings] };
}

/** Lists the containers of a service that may get a new file, unless the cluster's image is enough for them. */
function askingContainers({ definition, recreate }: DefinedService): UnitModel[] {
  const { model } = factsOf(definition);
  if (model === undefined || recreate === "never") return [];

  return withContainers(model).filter(({ name, container }) => {
    if (container === undefined || isOneOf(container.pull, ["missing", "never"])) return false;
    return !(name.isTemplate && container.imageDependsOnInstance);
  });
}

/** Returns a file with only a container's image. Its other lines may need the rest of the deployment. */
function questionOf({ container }: UnitModel): string {
  const pull = container?.pull === undefined ? "" : `Pull=${container.pull}\n`;
  return `[Container]\nImage=${container?.image}\nNetwork=none\n${pull}`;
}
