import { attachmentOf } from "@flotilla/units/internal";
import { NodeError } from "../../../errors.js";
import { factsOf } from "../../../state/units/definitions.js";
import { deployedGroups, type UnitGroup } from "../../projects/index.js";
import type { Target } from "../plan/plan-up.js";
import { DEFAULT_UPDATE } from "../plan/project-state.js";
import type { CopySource } from "./rules.js";

/**
 * Returns the services of an `up` that blocks a copy's egress. Egress is a setting of each unit file, so
 * this throws NodeError if a deployed file that has it would stay.
 */
export function withoutEgress(
  project: string,
  { services, remove = [] }: Target,
  source: CopySource,
): Target["services"] {
  const withEgress = deployedGroups(project, source).filter(hasEgress);
  const isReplaced = ({ name, service }: UnitGroup): boolean =>
    remove.includes(service) ||
    services.some(({ unit, recreate }) => unit === name && recreate !== "never");
  const left = withEgress.filter((group) => !isReplaced(group)).map(({ service }) => service);
  if (left.length > 0) {
    const message = `cannot block the egress of project ${project}: ${left.join(", ")} would keep it`;
    throw new NodeError("project-conflict", message, {
      hint: `let this up recreate them too, or first run flotilla compose -p ${project} down ${left.join(" ")}`,
    });
  }

  // An update that fails must not return to such a file.
  return services.map((wanted) =>
    withEgress.some(({ name }) => name === wanted.unit)
      ? { ...wanted, update: { ...(wanted.update ?? DEFAULT_UPDATE), revert: false } }
      : wanted,
  );
}

function hasEgress({ definition }: UnitGroup): boolean {
  const { model } = factsOf(definition);
  const { networks = [] } = (model && attachmentOf(model)) ?? {};
  return networks.some(({ internal }) => !internal);
}
