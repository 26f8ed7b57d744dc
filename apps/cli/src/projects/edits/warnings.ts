// Names the local edits that `start`, `restart` or an `up` of some services does not apply.

import { composeCommand, harmless } from "@flotilla/client/internal";
import type { ReadProject } from "@flotilla/deploy/internal";
import { pathInProject, portablePath } from "@flotilla/deploy/internal";
import { messageOf } from "@flotilla/internal";
import type { Context } from "../../command-context.js";
import { printable } from "../../output/printable.js";
import type { Invocation } from "../invocation.js";
import type { ComposeOptions } from "../load-project.js";
import { type Comparison, findEdits } from "./find-edits.js";
import { locateFiles } from "./locate-files.js";

/** Warns of the edits that these services do not get from `start` or `restart`. It never throws. */
export async function warnOfUnappliedEdits(
  invocation: Invocation,
  action: "start" | "restart",
  project: string,
  services: readonly string[],
): Promise<void> {
  const { context } = invocation;
  await printWarnings(context, async function* () {
    const located = await locateFiles(invocation, project);
    if (located === undefined) return;
    const comparisons = await findEdits(located, services);
    for (const comparison of comparisons) {
      if (action === "start") yield* inPlaceWarnings(located, comparison);
      yield* serviceWarnings(located, comparison);
      yield* pinnedWarnings(comparison.read);
      yield* fileWarnings(located, comparison);
    }
  });
}

/** Warns of the edits of the deployed services that an `up` leaves out. It never throws. */
export async function warnOfOmittedEdits(
  invocation: Invocation,
  omitted: readonly string[],
): Promise<void> {
  const { context, command } = invocation;
  // `run` only starts its dependencies, and nobody expects it to update other services.
  if (command.name() === "run" || omitted.length === 0) return;

  await printWarnings(context, async function* () {
    for (const comparison of await findEdits(invocation, omitted)) {
      yield* inPlaceWarnings(invocation, comparison);
      yield* serviceWarnings(invocation, comparison);
      yield* pinnedWarnings(comparison.read);
    }
  });
}

/** Prints each warning once. An error becomes a warning too: a faulty file must not prevent a restart. */
async function printWarnings(context: Context, find: () => AsyncIterable<string>): Promise<void> {
  const warnings = new Set<string>();
  try {
    for await (const warning of find()) warnings.add(warning);
  } catch (error) {
    warnings.add(`cannot check for edits that are not applied: ${messageOf(error)}`);
  }
  for (const warning of warnings) context.warn(harmless(printable(`warning: ${warning}`)));
}

function* serviceWarnings(
  invocation: Invocation,
  { read, services }: Comparison,
): Iterable<string> {
  for (const { service, storedCopies, settings } of services) {
    const edits = [...storedCopies];
    if (settings.length > 0) edits.push(`its settings (${settings.join(", ")})`);
    if (edits.length === 0) continue;
    const up = `${commandFor(invocation, read)} up ${service}`;
    yield `${service} does not get the local changes to ${edits.join(", ")}; ${up} sends them`;
  }
}

/** Names edited Compose and env files, which covers new and removed services and the project's settings. */
function* fileWarnings(
  invocation: Invocation,
  { read, editedFiles }: Comparison,
): Iterable<string> {
  const directory = portablePath(read.project.directory);
  const loaded = [...(read.project.inputs?.().contents.keys() ?? [])].map(portablePath);
  const edited = loaded.filter((path) => editedFiles.includes(path));
  if (edited.length === 0) return;

  const names = edited.map((path) => pathInProject(directory, path) ?? path).join(", ");
  yield `the edits of ${names} are not applied; ${commandFor(invocation, read)} up applies them`;
}

async function* pinnedWarnings({ data, binds }: ReadProject): AsyncIterable<string> {
  for (const { message, hint } of await data.unappliedEdits(binds)) yield `${message}; ${hint}`;
}

/** Names the paths in place that were edited after a container that keeps running had started. */
function* inPlaceWarnings(invocation: Invocation, { read }: Comparison): Iterable<string> {
  for (const { service } of read.services) {
    const up = `${commandFor(invocation, read)} up ${service}`;
    for (const path of read.outdatedMounts.get(service) ?? []) {
      yield `${service} started before ${path} was edited; ${up} applies the edit`;
    }
  }
}

/** Returns the start of a command that loads the same files as the invocation. */
function commandFor({ command }: Invocation, { project, source }: ReadProject): string {
  const options = command.parent?.opts<ComposeOptions>() ?? {};
  const hasOptions =
    options.projectName ?? options.file ?? options.envFile ?? options.projectDirectory;
  return hasOptions ? composeCommand(project.name, source) : "flotilla compose";
}
