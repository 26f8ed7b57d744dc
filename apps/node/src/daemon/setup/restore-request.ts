import { createHash } from "node:crypto";
import { NodeError } from "../../errors.js";
import type { SetupCommand } from "../arguments.js";
import type { SavedSetup } from "./saved-setup.js";

/** The digest of a cluster that was created empty. */
export const NO_RESTORE = "none";

/**
 * Identifies the restore that a command asks for, if it asks for one. This is a digest, because a
 * repository's URL can contain a password.
 */
export function restoreDigest(command: SetupCommand): string | undefined {
  if (command.type !== "init") return undefined;
  const { restore, clusterKey, restoreFrom: from } = command;
  if (restore === undefined && from === undefined) return undefined;
  const request = from
    ? [from.repository, from.backup, from.skipData, from.isTrial]
    : [restore, clusterKey];
  return createHash("sha256").update(JSON.stringify(request)).digest("hex");
}

/**
 * Throws `bad-option` if a command asks a machine that is set up for a restore, unless it repeats the
 * restore that set the machine up.
 */
export function refuseNewRestore(
  command: SetupCommand,
  saved: SavedSetup,
  dataDirectory: string,
): void {
  const digest = restoreDigest(command);
  if (digest === undefined || digest === saved.restoreDigest) return;
  // Earlier releases saved no digest, and a machine may start with the command that has restored it.
  if (saved.command === "init" && saved.restoreDigest === undefined) return;
  const message = `cannot restore: ${dataDirectory} already belongs to cluster ${saved.options["cluster-id"]}`;
  throw new NodeError("bad-option", message, {
    hint: "to replace that cluster, stop flotillad, move the directory aside (it may hold volumes) and repeat this command; to keep it, leave out the options of the restore",
  });
}
