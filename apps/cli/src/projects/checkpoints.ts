import type { CheckpointData, Client, LeaveOutOffer, OmittedData } from "@flotilla/client";
import type { CheckpointChanges } from "@flotilla/deploy/internal";
import { shellWord } from "@flotilla/internal";
import { describePause, downtimeWarning } from "@flotilla/internal/compose";
import { numberOption } from "../options/number-option.js";
import { renamerFor } from "../output/display-names.js";
import { printable } from "../output/printable.js";
import { type Invocation, projectNameOf } from "./invocation.js";

const DAY_MS = 86_400_000;

/** Formats the checkpoint that a deployment takes, and those that it deletes. */
export function checkpointText({ checkpoint, dropsCheckpoints = [] }: CheckpointChanges): string {
  if (checkpoint === undefined) return "";
  const { revision, reason, data, omitted, pauseMs, keptMs, offers } = checkpoint;
  const made =
    revision === undefined
      ? "Copy of the data"
      : `Checkpoint of revision ${revision} (the data before this update)`;
  const rows = data.map((one) => [one.method, nameOf(one), `on ${one.machineName}${pauseOf(one)}`]);
  const drops = dropsCheckpoints.map((one) => [
    "delete",
    `checkpoint of revision ${one}`,
    "if the deployment succeeds",
  ]);
  const isPaused = pauseMs !== undefined && data.some(({ writers }) => writers.length > 0);
  const pause = isPaused ? `Estimated pause: ${Math.ceil(pauseMs / 1_000)} s\n` : "";
  const days = Math.round((keptMs ?? 0) / DAY_MS);
  const expiry = keptMs
    ? `It lets you undo this update for up to ${days} days; --no-checkpoint skips it.\n`
    : "";
  const heading = reason === undefined ? `${made}:` : `No checkpoint: ${printable(reason)}.`;
  return `${heading}\n${dataRows([...rows, ...omitted.map(omittedRow), ...drops])}${pause}${expiry}${offersText(offers)}`;
}

/** Formats a plan's offers, each with the option that accepts it. */
export function offersText(offers: readonly LeaveOutOffer[] = []): string {
  const lines = offers.flatMap(({ name, reason }) => [
    `${name}: ${reason}`,
    `  hint: to go without it, add --leave-out ${shellWord(name)}`,
  ]);
  return lines.map((line) => `${printable(line)}\n`).join("");
}

/** Returns the warning about the services that a checkpoint stops, or freezes for long. */
export function pauseWarning({ checkpoint }: CheckpointChanges): string | undefined {
  const warning = checkpoint && downtimeWarning(checkpoint);
  return warning && printable(warning);
}

/** Returns data that is left out with the names that its user knows. */
export async function withShownNames(
  api: Client,
  omitted: readonly OmittedData[] = [],
): Promise<OmittedData[]> {
  const rename = await renamerFor(
    api,
    omitted.flatMap(({ name, reason }) => [name, reason]),
  );
  return omitted.map(({ name, reason }) => ({ name: rename(name), reason: rename(reason) }));
}

/** Returns a plan for printing, whose checkpoint has those names. */
export async function withShownCheckpoint<Plan extends CheckpointChanges>(
  api: Client,
  plan: Plan,
): Promise<Plan> {
  const { checkpoint } = plan;
  if (checkpoint === undefined) return plan;
  const omitted = await withShownNames(api, checkpoint.omitted);
  return { ...plan, checkpoint: { ...checkpoint, omitted } };
}

/** Returns the row of data that is left out. */
export function omittedRow({ name, reason }: OmittedData): string[] {
  return ["skip", name, reason];
}

/** Names a volume, or the path of a bind mount. */
export function nameOf({ name, path }: CheckpointData): string {
  return path ?? name;
}

/** Aligns rows of a verb, an object and an explanation. */
export function dataRows(given: readonly (readonly string[])[]): string {
  const rows = given.map((row) => row.map(printable));
  const width = Math.max(0, ...rows.map(([, object = ""]) => object.length));
  const lines = rows.map(([verb = "", object = "", why]) =>
    `  ${verb.padEnd(8)} ${object.padEnd(width)}  ${why}`.trimEnd(),
  );
  return lines.map((line) => `${line}\n`).join("");
}

/** `flotilla compose rm-checkpoint`. */
export async function removeCheckpoint(
  invocation: Invocation,
  [given = ""]: readonly (string | undefined)[],
): Promise<void> {
  const { api, output } = invocation.context;
  const revision = numberOption("REVISION", given);
  const project = await projectNameOf(invocation);
  await api.projects.removeCheckpoint(project, revision);
  await output.show(
    { project, revision },
    () => `Deleted the checkpoint of revision ${revision} of project ${project}.\n`,
  );
}

function pauseOf(data: CheckpointData): string {
  const pause = describePause(data);
  return pause === undefined ? "" : `; ${pause}`;
}
