import type { Client } from "@flotilla/client";
import { findUnfinishedUpdate } from "@flotilla/internal";
import { CliError } from "./errors.js";

/** Refuses an operation, such as `stop project shop`, while a running machine is older than 0.5.0. */
export async function requireUpdated(api: Client, operation: string): Promise<void> {
  const update = findUnfinishedUpdate(await api.machines());
  if (update === undefined) return;
  throw new CliError(`cannot ${operation}: ${update.reason}`, {
    code: "update-conflict",
    hint: update.hint,
  });
}
