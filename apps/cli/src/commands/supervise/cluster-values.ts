import { parseUnitFile } from "@flotilla/units";
import { CliError } from "../../errors.js";

/** Throws if a unit uses a secret or config file. Only a cluster can provide those. */
export function refuseClusterValues(name: string, text: string): void {
  if (!text.includes("X-Flotilla")) return;
  const { assignments } = parseUnitFile(text);
  for (const key of ["Secret", "Config"]) {
    // An empty assignment resets the list.
    const last = assignments.findLast((one) => one.section === "X-Flotilla" && one.key === key);
    if (!last?.value) continue;
    throw new CliError(`${key}= in ${name} needs a cluster; flotilla supervise cannot provide it`, {
      code: "bad-unit",
      hint: `use LoadCredential= or EnvironmentFile=, or run it on a cluster: flotilla start ${name}`,
    });
  }
}
