import { RECORD_BYTES_MAX } from "@flotilla/internal";
import { renderDefinition } from "@flotilla/units/internal";
import { NodeError } from "../../../errors.js";
import type { UnitGroup } from "../../projects/index.js";

/** The part of a revision that is left for its units, after its lists of services and its origin. */
const UNITS_BYTES_MAX = RECORD_BYTES_MAX - 64 * 1024;
/** The field names and punctuation around a file in a revision, and around the name of a unit. */
const OVERHEAD_BYTES = { file: 128, unit: 16 };

type Group = Pick<UnitGroup, "name" | "definition" | "units">;

/**
 * Throws NodeError if a revision with the `wanted` groups could not be stored, so that no rollback
 * could return to it. A project that is too large already may change, but not grow.
 */
export function refuseLargeRevision(
  project: string,
  deployed: readonly Group[],
  wanted: readonly Group[],
): void {
  const bytes = sizeOf(wanted);
  if (bytes <= UNITS_BYTES_MAX || bytes <= sizeOf(deployed)) return;
  const sizes = `${Math.ceil(bytes / 1024)} KiB in all, and the limit is ${UNITS_BYTES_MAX / 1024} KiB`;
  throw new NodeError("bad-request", `the units of project ${project} would have ${sizes}`, {
    hint: "move long commands and variables to configs or secrets, or split the project",
  });
}

function sizeOf(groups: readonly Group[]): number {
  let bytes = 0;
  for (const { name, definition, units } of groups) {
    const content = renderDefinition(definition);
    bytes += Buffer.byteLength(JSON.stringify(content)) + name.length + OVERHEAD_BYTES.file;
    for (const unit of Object.keys(units)) {
      if (!unit.includes("@.")) bytes += unit.length + OVERHEAD_BYTES.unit;
    }
  }
  return bytes;
}
