import type { Finding } from "../api/doctor.js";
import type { UnitInfo } from "../api/units.js";
import { composeNameOf, composeServiceOf, withComposeNames } from "../status/container-name.js";

/**
 * Gives the findings about Compose's containers the names that their users know. `where` and the
 * commands in hints keep the names of units.
 */
export function inComposeTerms(
  findings: readonly Finding[],
  units: readonly UnitInfo[],
): Finding[] {
  const unitsByName = new Map(units.map((unit) => [unit.name, unit]));

  return findings.map((finding) => {
    const unit = unitsByName.get(finding.where);
    const compose = unit && composeServiceOf(unit);
    if (unit === undefined || compose === undefined) return finding;

    // A caller that is limited to this project must not learn other names, and its filter knows only units.
    const { project } = compose;
    const what = withComposeNames(finding.what, (name) => {
      const other = unitsByName.get(name);
      return other?.compose?.project === project ? other : undefined;
    });
    return { subject: composeNameOf(unit, (name) => unitsByName.get(name)), ...finding, what };
  });
}
