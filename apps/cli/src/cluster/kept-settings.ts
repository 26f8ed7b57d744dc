import type { Client } from "@flotilla/client";
import { managerWithout } from "@flotilla/client/internal";
import { CliError } from "../errors.js";

/**
 * Throws if a manager would reset the settings that a request leaves out, as one that still runs 0.7.0 does.
 * `hasSettings` tells whether there are any to lose.
 */
export async function requireKeptSettings(
  api: Client,
  hasSettings: () => boolean | Promise<boolean>,
): Promise<void> {
  const older = managerWithout(await api.machines(), "kept-settings");
  if (older === undefined || !(await hasSettings())) return;

  const cause = `the flotillad of ${older.name} is too old, and would reset the others`;
  throw new CliError(`cannot change the settings: ${cause}`, {
    hint: "update the cluster first with flotilla update apply",
  });
}
