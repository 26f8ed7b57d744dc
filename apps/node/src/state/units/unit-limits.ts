// Refuses a unit that no machine could load or execute.

import { ARGUMENT_BYTES_MAX, UNIT_FILE_BYTES_MAX } from "@flotilla/internal";
import type { UnitModel } from "@flotilla/units";
import { NodeError } from "../../errors.js";

const HINT = "keep scripts and data in files of their own";
const EXEC_KEYS = [
  "execCondition",
  "execStartPre",
  "execStart",
  "execStartPost",
  "execReload",
  "execStop",
  "execStopPost",
] as const;

/** Throws NodeError `bad-unit` if a unit file is too large. */
export function refuseLargeFile(name: string, content: string): void {
  if (Buffer.byteLength(content) <= UNIT_FILE_BYTES_MAX) return;
  const limit = `${UNIT_FILE_BYTES_MAX / 2 ** 20} MiB`;
  throw new NodeError("bad-unit", `${name} is larger than the limit of ${limit} for a unit file`, {
    hint: HINT,
  });
}

/** Throws NodeError `bad-unit` if Linux would refuse an argument or a variable of the unit's program. */
export function refuseLongArguments({ name, service, container }: UnitModel): void {
  const refuseIfLong = (what: string, text: string): void => {
    if (Buffer.byteLength(text) < ARGUMENT_BYTES_MAX) return;
    const limit = `Linux's limit of ${ARGUMENT_BYTES_MAX / 1024} KiB`;
    throw new NodeError("bad-unit", `${what} of ${name.name} exceeds ${limit}`, { hint: HINT });
  };

  const variables = { ...service?.environment, ...container?.environment };
  for (const [key, value = ""] of Object.entries(variables)) {
    refuseIfLong(`the variable ${key}`, `${key}=${value}`);
  }

  const commands = EXEC_KEYS.flatMap((key) => service?.[key] ?? []);
  const ofService = commands.flatMap(({ argv }) => argv);
  const ofContainer = [...(container?.entrypoint ?? []), ...(container?.command ?? [])];
  for (const argument of [...ofService, ...ofContainer]) refuseIfLong("an argument", argument);
}
