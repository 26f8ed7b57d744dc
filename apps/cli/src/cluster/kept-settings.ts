import type { Client } from "@flotilla/client";
import { hasCapability } from "@flotilla/internal";
import { CliError } from "../errors.js";

/**
 * Throws if a manager would reset the settings that a request leaves out, as releases up to 0.7.0 do.
 * `hasSettings` tells whether there are any to lose.
 */
export async function requireKeptSettings(
  api: Client,
  hasSettings: () => boolean | Promise<boolean>,
): Promise<void> {
  // Workers do not advertise this.
  const managers = (await api.machines()).filter((machine) =>
    hasCapability(machine, "deployments"),
  );
  const older = managers.find((machine) => !hasCapability(machine, "kept-settings"));
  if (older === undefined || !(await hasSettings())) return;

  const cause = `the flotillad of ${older.name} is too old, and would reset the others`;
  throw new CliError(`cannot change the settings: ${cause}`, {
    hint: "update the cluster first with flotilla update apply",
  });
}
