/** `stop` and `destroy` of a folder. They go by the cluster's units, so they work whatever the files say now. */
import type { Client } from "@flotilla/client";
import {
  type DeployedUnit,
  folderNameOf,
  Graph,
  readDeployed,
} from "@flotilla/deploy/internal/units";
import type { UnitContext } from "../../cluster-units/outcome.js";
import { CliError } from "../../errors.js";
import { muted } from "../../projects/muted.js";
import { type DesireOptions, report, takeAll } from "../desire.js";
import { destroy, reportRemovals } from "../destroy.js";

const TRIGGER = /\.(?:timer|socket|path|automount)$/;

/** Returns the cluster's units of a directory, and throws if there are none. */
export async function membersOf(api: Client, directory: string): Promise<DeployedUnit[]> {
  const deployed = await readDeployed(api, directory);
  if (deployed.size > 0) return [...deployed.values()];
  throw new CliError(`no unit in the cluster was started from the folder ${directory}`, {
    code: "unknown-unit",
    hint: "if its units were started singly, name them; flotilla list-unit-files lists them",
  });
}

export async function stopFolder(
  context: UnitContext,
  directory: string,
  options: DesireOptions,
): Promise<void> {
  await stopInOrder(context, await membersOf(context.api, directory), options);
}

/** Removes a folder's units. Its volumes and its project's history stay. */
export async function destroyFolder(
  context: UnitContext,
  directory: string,
  options: DesireOptions,
): Promise<void> {
  const members = await membersOf(context.api, directory);
  const silent = { ...context, outcomes: { add: async () => undefined } };
  await stopInOrder(silent, members, options);

  const { api } = context;
  const names = members.filter(({ pod }) => pod === undefined).map(({ name }) => name);
  const project = folderNameOf(directory);
  // A folder whose units were submitted without a deployment has no project.
  const projects = await api.projects.list({ folders: true });
  const hasProject = projects.some(({ name, isFolder }) => name === project && isFolder);
  if (!hasProject) return destroy(context, names, options);

  // Imported lazily, because it loads the Compose converter.
  const { deploy, submitInTurn } = await import("../../projects/deployment/submit.js");
  const submit = options.block ? deploy : submitInTurn;
  await submit(muted(context), project, { action: "down", folder: true });
  await reportRemovals(
    context,
    names.map((name) => ({ name })),
    options,
  );
}

/** Stops units in the reverse order of their start. Those that would start others again come first. */
async function stopInOrder(
  context: UnitContext,
  units: readonly DeployedUnit[],
  options: DesireOptions,
): Promise<void> {
  const loaded = units.filter(({ desired }) => desired !== "inactive");
  const ordered = new Graph(loaded.map(({ draft }) => draft)).inStartOrder().reverse();
  const starters = ordered.filter(
    (draft) => TRIGGER.test(draft.name.name) || draft.lines("Unit", "Upholds").length > 0,
  );
  for (const { name } of new Set([...starters, ...ordered])) {
    const stopping = await takeAll(context, [name.name], "loaded");
    await report(context, stopping, "loaded", { ...options, verb: "stop" });
  }
}
