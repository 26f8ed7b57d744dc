/** `start` and `deploy` of a folder. They submit it as a project, and the cluster deploys that. */

import type { SubmittedDeployment, UpRequest } from "@flotilla/client";
import { isActiveDeployment, isOvertaken, type QueueTicket } from "@flotilla/client/internal";
import {
  type DeploySettings,
  deployRequest,
  folderDataInDocker,
  type PreparedFolder,
  prepareFolder,
  queueTicket,
  refuseEdits,
  refuseStranded,
  reportFailure,
  reserve,
  startRequest,
} from "@flotilla/deploy/internal";
import { requireSupported } from "@flotilla/deploy/internal/light";
import { folderNameOf } from "@flotilla/deploy/internal/units";
import type { UnitContext } from "../../cluster-units/outcome.js";
import { withTheirContainers } from "../../cluster-units/pod-arguments.js";
import { limitOf } from "../../cluster-units/wait.js";
import type { Context } from "../../command-context.js";
import { interruptibly } from "../../local-process/on-interrupt.js";
import { deployContext } from "../../projects/deploy-context.js";
import { follow } from "../../projects/deployment/follow.js";
import { acceptPlan, printWarnings } from "../../projects/deployment/plan.js";
import { muted } from "../../projects/muted.js";
import { type DesireOptions, report } from "../desire.js";
import { folderPlanText, pathsText } from "./plan-text.js";

/** What a command asks for. */
interface Intent {
  /** Whether edits restart running units. */
  readonly replace: boolean;
  /** Returns the request for a folder, or throws if the command refuses it. */
  readonly requestOf: (prepared: PreparedFolder) => UpRequest;
}

interface SubmittedFolder {
  readonly prepared: PreparedFolder;
  readonly submitted: SubmittedDeployment;
}

/** `flotilla start`. With `replace`, edited and removed files apply. Otherwise they are an error. */
export async function startFolder(
  context: UnitContext,
  directory: string,
  options: DesireOptions & { readonly replace: boolean },
): Promise<void> {
  const folder = await submitFolder(context, directory, {
    replace: options.replace,
    requestOf(prepared) {
      if (!options.replace) refuseEdits(directory, prepared);
      return startRequest(prepared);
    },
  });
  // Without edits, the deployment only writes the units, which the next command may need.
  if (options.block || !options.replace) await followFolder(muted(context), folder, options);
  await reportUnits(context, folder.prepared, options);
}

/** `flotilla deploy`. */
export async function deployFolder(
  context: UnitContext,
  directory: string,
  options: DesireOptions & DeploySettings,
): Promise<void> {
  const folder = await submitFolder(context, directory, {
    replace: true,
    requestOf: (prepared) => deployRequest(prepared, options),
  });
  await context.output.say(folderPlanText(folder.prepared.name, folder.submitted.plan));
  if (options.block) await followFolder(context, folder, options);
  await reportUnits(context, folder.prepared, options);
}

/** Submits a folder once its project has no other deployment. The files depend on what is deployed. */
async function submitFolder(
  context: Context,
  directory: string,
  intent: Intent,
): Promise<SubmittedFolder> {
  requireSupported(await context.api.machines(), `deploy ${directory}`);
  const folder = await interruptibly(async (signal) => {
    await using ticket = queueTicket(deployContext(context, { signal }), folderNameOf(directory));
    for (;;) {
      try {
        const result = await attempt(context, directory, intent, ticket, signal);
        if (result !== "busy") return result;
      } catch (error) {
        if (!isOvertaken(error)) throw error;
      }
      await ticket.wait();
    }
  });
  printWarnings(context, folder.submitted.plan);
  return folder;
}

/** Prepares, checks and submits a folder. Returns `busy` if its project has an active deployment. */
async function attempt(
  context: Context,
  directory: string,
  { replace, requestOf }: Intent,
  ticket: QueueTicket,
  signal: AbortSignal,
): Promise<SubmittedFolder | "busy"> {
  const { api, output } = context;
  const deployments = await api.deployments.list(folderNameOf(directory));
  if (deployments.some(isActiveDeployment)) return "busy";

  const prepared = await prepareFolder(deployContext(context), directory, { replace });
  const request = requestOf(prepared);
  await refuseStranded(api, directory, prepared);
  await output.say(pathsText(prepared));
  try {
    await acceptPlan(context, await api.deployments.plan(prepared.name, request));
    const inDocker = await folderDataInDocker(api, directory, prepared);
    await context.consent.require([...prepared.consequences, ...inDocker]);
  } catch (error) {
    const failed = { findProject: () => prepared.name, services: [], error };
    await reportFailure({ api, callerSignal: signal }, failed);
    throw error;
  }

  // Reserve the project, so that no other deployment deletes what is sent.
  const preparation = { after: deployments.at(-1)?.id ?? "", folder: true };
  await using reservation = await reserve({ api, signal }, prepared.name, ticket.id, preparation);
  ticket.markUsed();
  try {
    await prepared.provide(reservation.signal);
    const submitted = await context.consent.send((acceptance) =>
      ticket.submit({ request, ...acceptance }),
    );
    reservation.handOver();
    return { prepared, submitted };
  } catch (error) {
    throw await reservation.explain(error);
  }
}

/** Follows a deployment within the command's time limit. */
async function followFolder(
  context: Context,
  { prepared, submitted }: SubmittedFolder,
  options: DesireOptions,
): Promise<void> {
  using limit = limitOf(`the deployment of ${prepared.name}`, options);
  await follow(context, submitted, limit.signal).catch((error: unknown) => {
    throw limit.signal.aborted ? limit.signal.reason : error;
  });
}

/** Reports the outcome for each unit. It waits for those that start, and lists the others, which may never run. */
async function reportUnits(
  context: UnitContext,
  { units, removed }: PreparedFolder,
  options: DesireOptions,
): Promise<void> {
  const { api, outcomes } = context;
  for (const { name } of removed) {
    if (options.block)
      await outcomes.add({ unit: name, result: "destroyed" }, `Destroyed ${name}\n`);
    else await outcomes.add({ unit: name, result: "triggered" });
  }

  const listed = new Map((await api.units()).map((unit) => [unit.name, unit]));
  const launched = units.filter(({ desired }) => desired === "launched");
  const started = launched.flatMap(({ name }) => listed.get(name) ?? []);
  await report(context, await withTheirContainers(api, started), "launched", options);
  for (const { name } of launched.filter((unit) => !listed.has(unit.name))) {
    await outcomes.add(
      { unit: name, result: "triggered" },
      `Triggered unit ${name} ${options.verb}\n`,
    );
  }

  for (const { name, desired } of units.filter((unit) => !launched.includes(unit))) {
    const text = desired === "loaded" ? "loaded, and runs on demand" : "submitted";
    await outcomes.add({ unit: name, result: desired }, `Unit ${name} ${text}\n`);
  }
}
