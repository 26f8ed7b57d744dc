import type { SectionTable } from "../keys/section-table.js";
import type { ValueProblem } from "../keys/value-type.js";
import type { UnitName } from "../types.js";
import { closest } from "../values/closest.js";

/** Builds the diagnostic for an unknown section. Custom `X-` sections get none. */
export function unknownSection(table: SectionTable, name: string): ValueProblem | undefined {
  if (name.startsWith("X-")) return undefined;
  const near = closest(name, table.names);
  return {
    code: "unknown-section",
    message: `Unknown section [${name}]; it is ignored.`,
    ...(near === undefined
      ? { hint: "Custom section names must begin with X-." }
      : { hint: `Did you mean [${near}]?`, replacement: `[${near}]` }),
  };
}

/**
 * Builds the diagnostic for an unknown key. Custom `X-` keys get none unless the section is closed.
 */
export function unknownKey(
  table: SectionTable,
  unit: UnitName,
  section: string,
  key: string,
): ValueProblem | undefined {
  const { isClosed = false } = table.section(section) ?? {};
  if (key.startsWith("X-") && !isClosed) return undefined;
  const severity = isClosed ? "error" : "warning";
  const homes = table.names.filter(
    (name) => table.key(name, key) !== undefined && !table.section(name)?.isApart,
  );
  const home = homes.find((name) => table.section(name)?.types?.includes(unit.type)) ?? homes[0];
  if (home !== undefined) {
    const message = `${key}= has no effect in [${section}].`;
    return { code: "wrong-section", severity, message, hint: `It belongs in [${home}].` };
  }
  const names = [...(table.rows(section)?.keys.keys() ?? [])].filter(
    (one) => !one.startsWith("X-"),
  );
  const near = closest(key, names);
  const others = isClosed ? allKeys(section, names) : "Custom keys must begin with X-.";
  return {
    code: "unknown-key",
    severity,
    message: `Unknown key ${key}= in [${section}]; ${isClosed ? "the unit is refused" : "it is ignored"}.`,
    ...(near === undefined
      ? { hint: others }
      : { hint: `Did you mean ${near}=?`, replacement: near }),
  };
}

/** Lists a section's keys, or cites the manual for the long lists of Quadlet sections. */
function allKeys(section: string, names: readonly string[]): string {
  if (names.length > 20) return `See podman-systemd.unit(5) for the keys of [${section}].`;
  return `The keys are ${names.join(", ")}.`;
}
