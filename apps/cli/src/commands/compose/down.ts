import type { DeploymentPlan, DownRequest } from "@flotilla/client";
import type { Project, Service } from "@flotilla/compose";
import { ifAbsent, isForwarded } from "@flotilla/deploy/internal/light";
import { messageOf } from "@flotilla/internal";
import type { Context } from "../../command-context.js";
import { CliError } from "../../errors.js";
import { printable } from "../../output/printable.js";
import { shownName } from "../../projects/deployed.js";
import { acceptPlan, fetchPlan, printWarnings } from "../../projects/deployment/plan.js";
import { deploy } from "../../projects/deployment/submit.js";
import { type Invocation, projectNameOf } from "../../projects/invocation.js";
import { loadComposeProject } from "../../projects/load-project.js";
import { warnOfOtherDirectory } from "../../projects/source/other-directory.js";
import { stopTimeoutOf } from "../../projects/timeout-option.js";
import { track, warnOfUnconfirmed } from "../../projects/unreachable.js";
import {
  dryRunText,
  keptVolumeLines,
  plannedResult,
  summaryText,
  volumesKeptAs,
} from "./down-report.js";
import { removedByDocker } from "./forwarded.js";
import { scopeOf } from "./selection.js";

/** Options of `flotilla compose down`. */
export interface DownOptions {
  readonly volumes?: boolean;
  readonly dryRun?: boolean;
  readonly timeout?: string;
  /** It matters only in a command that the guard of a moved project has forwarded. */
  readonly removeOrphans?: boolean;
  /** `local` selects only the images whose names Compose has generated. */
  readonly rmi?: "local" | "all";
}

/** `flotilla compose down`. */
export async function down(
  invocation: Invocation,
  names: readonly string[],
  options: DownOptions,
): Promise<void> {
  const { context } = invocation;
  const { api, output } = context;
  const { project, request } = await readRequest(invocation, names, options);
  if (request.services?.length === 0) return context.warn("no container to remove");

  const plan = await fetchPlan(context, project, request);
  const planned = plannedResult(project, plan, request);
  for (const volume of volumesKeptAs("foreign", plan)) {
    context.warn(`warning: volume ${volume} is kept: project ${project} does not own it`);
  }
  await acceptPlan(context, plan, options);
  if (options.dryRun) {
    printWarnings(context, plan);
    return output.show(planned, () => dryRunText(planned, plan));
  }

  await remove(context, project, request, plan);

  const findUnconfirmed = track(api, plan.reaches);
  const unconfirmed = await findUnconfirmed();
  warnOfUnconfirmed(context, unconfirmed);
  const mayRun = new Set(unconfirmed.map(({ container }) => container.name));
  const result = mayRun.size === 0 ? planned : { ...planned, unconfirmed: [...mayRun] };

  // JSON has the names within the project.
  const shownNames = new Set(unconfirmed.map(({ container }) => shownName(container)));
  const shown = shownNames.size === 0 ? planned : { ...planned, unconfirmed: [...shownNames] };
  await output.show(result, () => summaryText(shown, plan, request));
}

/** Checks the options, and returns the project's name and the request for the cluster. */
async function readRequest(
  invocation: Invocation,
  names: readonly string[],
  { volumes: deletesData, timeout, rmi, removeOrphans = false }: DownOptions,
): Promise<{ project: string; request: DownRequest }> {
  const { command, environment } = invocation;
  const stopTimeout = stopTimeoutOf(timeout);
  if (deletesData && names.length > 0) {
    const hint = "delete single volumes with flotilla volume rm";
    throw new CliError("--volumes applies to a whole project", { hint, exitCode: 2 });
  }

  // Only the file says which volumes are those of the active profiles.
  const file = deletesData ? await loadComposeProject(command, environment) : undefined;
  const project = file?.name ?? (await projectNameOf(invocation));
  if (file) await warnOfOtherDirectory(invocation, file);

  let services = names.length > 0 ? names : undefined;
  if (isForwarded(environment) && !deletesData) {
    services ??= await removedByDocker(invocation, project, { removeOrphans });
  }

  const hasKeys = Object.values(file?.services ?? {}).some(usesStore);
  const request: DownRequest = {
    action: "down",
    keys: hasKeys,
    scope: scopeOf(file),
    ...(services && { services }),
    ...stopTimeout,
    ...(file && volumesOf(file)),
    ...(rmi && { images: rmi }),
  };
  return { project, request };
}

/** Runs the deployment, removes the planned images, and prints what is gone. */
async function remove(
  context: Context,
  project: string,
  request: DownRequest,
  plan: DeploymentPlan,
): Promise<void> {
  const { api, output } = context;
  // A submission would create a project that does not exist.
  const isAbsent = plan.settled && !(await api.projects.get(project).catch(ifAbsent));
  if (!isAbsent) {
    const submitted = await deploy(context, project, request);
    for (const volume of submitted.plan.volumes) await output.say(`  volume ${volume}: deleted\n`);
  }

  for (const line of keptVolumeLines(plan)) await output.say(line);
  for (const revision of plan.dropsCheckpoints ?? []) {
    await output.say(`  checkpoint of revision ${revision}: deleted\n`);
  }
  for (const image of plan.images ?? []) await removeImage(context, image);
  if (request.keys) await output.say("  keys in the store: deleted\n");
}

/** Removes an image, or warns if the cluster keeps it, as it does one that is in use. */
async function removeImage({ api, output, warn }: Context, image: string): Promise<void> {
  try {
    await api.images.remove(image);
  } catch (error) {
    return warn(printable(`warning: ${image} is kept: ${messageOf(error)}`));
  }
  await output.say(`  image ${printable(image)}: removed\n`);
}

function volumesOf(file: Project): Pick<DownRequest, "volumes" | "externalVolumes"> {
  const all = Object.values(file.volumes);
  return {
    volumes: all.flatMap(({ name, external }) => (external ? [] : name)),
    externalVolumes: all.flatMap(({ name, external }) => (external ? name : [])),
  };
}

/** Tells whether a service has `x-flotilla.store`, which is a string if it comes from a variable. */
function usesStore(service: Service): boolean {
  const extension = service["x-flotilla"] as { store?: unknown } | undefined;
  return String(extension?.store) === "true";
}
