import { printable } from "@flotilla/internal";
import type { HiddenVariables } from "../hidden-variables.js";

/** Returns a row of the plan for each site whose variables are hidden from a user of Docker's socket. */
export function hiddenVariableRows({ sites, readers }: HiddenVariables): string[][] {
  const excluded = readers
    .filter(({ isGranted }) => !isGranted)
    .map(({ name = "another project" }) => name);
  if (readers.length > 0 && excluded.length === 0) return [];
  const from = [...new Set(excluded)].join(", ") || "the users of Docker's socket";
  return sites.map(({ service, names }) => [
    "hidden",
    service,
    printable(`${names.join(", ")}: not shown to ${from}`),
  ]);
}
