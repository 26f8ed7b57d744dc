import { parseUnitName } from "@flotilla/units";
import { factsOf } from "../../../state/units/definitions.js";
import type { UnitGroup } from "../../projects/index.js";

/**
 * Gives a revision the instances that `scale` or an autoscaler has made from a folder's templates by now, each
 * with the revision's file of its template. No deployment decides their number, so no rollback does.
 */
export function withPresentInstances(
  groups: readonly UnitGroup[],
  deployed: readonly UnitGroup[],
): UnitGroup[] {
  const templateOf = ({ name }: UnitGroup, all: readonly UnitGroup[]): UnitGroup | undefined =>
    all.find((group) => group.name === parseUnitName(name).template);

  // The instances of a template that was removed since return with it.
  const kept = groups.filter((group) => !isScaled(group) || !templateOf(group, deployed));
  const present = deployed
    .filter((group) => isScaled(group) && !kept.some(({ name }) => name === group.name))
    .flatMap((group) => {
      const template = templateOf(group, groups);
      return template ? { ...group, definition: { ...template.definition, name: group.name } } : [];
    });
  return [...kept, ...present];
}

function isScaled({ definition }: UnitGroup): boolean {
  return factsOf(definition).isScaled === true;
}
