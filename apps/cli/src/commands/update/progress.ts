import { setTimeout as sleep } from "node:timers/promises";
import { ClientError, type UpdateInfo, type UpdateStatus } from "@flotilla/client";
import { failedUpdateHint } from "@flotilla/client/internal";
import type { Context } from "../../command-context.js";
import { CliError } from "../../errors.js";
import { printable } from "../../output/printable.js";
import { table } from "../../output/table.js";

const POLL_MS = 250;
/** The machine that answers restarts too, and may be rolled back. */
const SILENCE_MS = 300_000;

function headline({ version, isRollback, phase, reason }: UpdateInfo): string {
  const what = `${isRollback ? "Rollback of" : "Update to"} ${version}`;
  return `${printable(`${what}: ${phase}${reason && ` (${reason})`}`)}\n`;
}

export function statusText({ update, machines, channels }: UpdateStatus): string {
  const followed = channels.map(({ name, source, error }) => {
    const server = source.type === "oci" ? source.reference : source.url;
    return `${printable(`Channel ${name} follows ${server}${error ? `: ${error}` : ""}`)}\n`;
  });
  const rows = machines.map(({ name, version, state, reason }) => [
    name,
    version || "-",
    state,
    reason ?? "-",
  ]);
  const head = update ? headline(update) : "No update was started.\n";
  return `${head}${followed.join("")}\n${table([["MACHINE", "RELEASE", "STATE", "REASON"], ...rows])}`;
}

/**
 * Prints each change until the update stops running. Throws if it has failed. If the update has
 * nothing to do, `result` is printed instead of its progress.
 */
export async function followUpdate(
  { api, output }: Context,
  first: UpdateStatus,
  result?: string,
): Promise<void> {
  const printed = new Map<string, string>();
  const print = async (key: string, line: string): Promise<void> => {
    if (result === undefined && printed.get(key) !== line) await output.say(line);
    printed.set(key, line);
  };
  let status = first;
  let answeredAt = performance.now();
  for (;;) {
    for (const { id, name, state, reason } of status.machines) {
      if (state === "idle" || state === "waiting") continue;
      await print(id, `${printable(`${name}: ${state}${reason ? ` (${reason})` : ""}`)}\n`);
    }
    if (status.update?.phase !== "running") break;
    await print("", headline(status.update));
    await sleep(POLL_MS);
    try {
      const next = await api.updates.status();
      // Another machine may answer that has not seen this update yet.
      if ((next.update?.startedAt ?? 0) >= (first.update?.startedAt ?? 0)) status = next;
      answeredAt = performance.now();
    } catch (error) {
      if (!ClientError.is(error) || performance.now() - answeredAt > SILENCE_MS) throw error;
    }
  }
  const { update } = status;
  const last = update && update.phase !== "failed" ? headline(update) : "";
  await output.show(status, () => (update?.phase === "done" && result) || last);
  if (update?.phase !== "failed") return;
  throw new CliError(`the update has stopped: ${update.reason}`, {
    hint: failedUpdateHint(status),
  });
}
