import {
  ClientError,
  type ContainerProgress,
  isActiveDeployment,
  type SubmittedDeployment,
  type UpRequest,
} from "@flotilla/client";
import { CliError } from "../../../errors.js";
import { printable } from "../../../output/printable.js";
import { requireUpdated } from "../../../require-updated.js";
import { pauseWarning, withEstimate } from "../checkpoints.js";
import { saveLocalPaths } from "../data/local-paths.js";
import { follow } from "../deployment/follow.js";
import { reserve } from "../deployment/reservation.js";
import { isOvertaken, submit } from "../deployment/submit.js";
import { Place } from "../deployment/turn.js";
import { type Invocation, loadWithSelection } from "../invocation.js";
import { readSnapshot } from "./cluster-poller.js";
import { checkConfinement } from "./confinement.js";
import { asDeployed } from "./copy.js";
import { fetchImages } from "./images.js";
import { checkOptions, foregroundOption, type UpOptions } from "./options.js";
import { type ProjectPlan, revisedText } from "./plan-text.js";
import { deploymentsOf } from "./pods.js";
import { type ReadProject, readProject, type Selection } from "./read-project.js";
import { reportFailure } from "./report-failure.js";
import { upRequest } from "./request.js";
import { checkProtectionKept, projectPlan, review } from "./review.js";
import { printSummary, readEndpoints } from "./summary.js";

/** `flotilla compose up`. Nothing changes before the plan is printed. */
export async function up(
  invocation: Invocation,
  names: readonly string[],
  options: UpOptions,
): Promise<void> {
  const beganMs = performance.now();
  const selection = await select(invocation, names, options);
  await requireUpdated(invocation.context.api, `deploy project ${selection.project.name}`);
  async function deployInTurn(all: UpOptions): Promise<void> {
    const project = selection.project.name;
    await using place = new Place(invocation.context, project, beganMs);
    try {
      await deploy(invocation, selection, all, place);
    } catch (error) {
      if (!place.isUsed) await reportFailure(invocation, options, error, { project, id: place.id });
      throw error;
    }
  }
  if (foregroundOption(options) === undefined) return deployInTurn(options);
  const { untilExit } = await import("./until-exit.js");
  const started = { ...options, awaited: new Set<string>() };
  return untilExit(invocation, selection, options, (watched) =>
    deployInTurn({ ...started, watched }),
  );
}

async function select(
  invocation: Invocation,
  names: readonly string[],
  options: UpOptions,
): Promise<Selection> {
  try {
    checkOptions(options);
    return { ...(await loadWithSelection(invocation, names)), names };
  } catch (error) {
    await reportFailure(invocation, options, error);
    throw error;
  }
}

/** The conversion depends on the deployed state, so it is repeated after every other deployment. */
async function deploy(
  invocation: Invocation,
  selection: Selection,
  options: UpOptions,
  place: Place,
): Promise<void> {
  const { context } = invocation;
  const afterOthers = async (): Promise<void> => {
    await place.wait();
    return deploy(invocation, selection, options, place);
  };
  const { api, output } = context;
  let read = await readProject(invocation, selection, options);
  const { project, data, deployments } = read;
  if (deployments.some(isActiveDeployment) && !options.dryRun) return afterOthers();
  const request = upRequest(read, options);
  const planning = api.deployments.plan(project.name, request).catch(asScaleError(options));
  const endpoints = readEndpoints(api, read.services);
  const confine = ({ services }: ReadProject): Promise<boolean> =>
    checkConfinement(api, project, data.conversion, deploymentsOf(services));
  const confining = confine(read);
  for (const early of [planning, endpoints, confining]) early.catch(() => undefined);
  // Its refusals name the lines of the Compose file, so they come before any error of the plan.
  // A copy is judged by the files that the plan gives it.
  const copy = (await (options.from ? planning : planning.catch(() => undefined)))?.copy;
  if (copy) read = { ...read, services: asDeployed(read.services, copy) };
  const isLimited = await (copy ? confine(read) : confining);
  const { services } = read;
  const changes = await planning;
  if (options.keepsProtection) checkProtectionKept(changes);
  for (const warning of changes.warnings) context.warn(printable(warning));
  let plan = projectPlan(read, changes, options);
  await review(context, read, plan, options);
  if (options.dryRun) return;
  const isSettled = changes.settled && !needsPreparation(plan);
  let containers: readonly ContainerProgress[] = [];
  if (isSettled) await saveLocalPaths(api, project.name, read.localPaths);
  else {
    const submitted = await prepareAndSubmit(
      invocation,
      read,
      { plan, request, place },
      options,
    ).catch((error: unknown) => (isOvertaken(error) ? undefined : Promise.reject(error)));
    if (submitted === undefined) return afterOthers();
    const revised = withEstimate(projectPlan(read, submitted.plan, options), plan);
    await output.say(revisedText(plan, revised, deploymentsOf(services)));
    const pause = pauseWarning(revised);
    if (pause && pause !== pauseWarning(plan)) context.warn(pause);
    plan = { ...revised, images: plan.images, uploads: plan.uploads };
    ({ containers } = await follow(context, {
      ...submitted,
      onlyCreates: options.start === false,
    }));
  }
  if (options.start === false) return output.show(plan, () => "");
  const hasHostPaths = data.conversion.hostPaths.length > 0;
  if (hasHostPaths && !isSettled) data.warnOfSplitPaths(services, await readSnapshot(api));
  await printSummary(context, plan, services, {
    isLimited,
    containers,
    ...(isSettled && { endpoints }),
  });
}

/** Sends everything that only the client has. Meanwhile no other deployment can retag or delete it. */
async function prepareAndSubmit(
  invocation: Invocation,
  { project: { name }, services, data, stored, localPaths, deployments }: ReadProject,
  {
    plan,
    request,
    place,
  }: { readonly plan: ProjectPlan; readonly request: UpRequest; readonly place: Place },
  options: UpOptions,
): Promise<SubmittedDeployment> {
  const { api } = invocation.context;
  const { id } = place;
  const after = deployments.at(-1)?.id ?? "";
  if (!needsPreparation(plan)) {
    await saveLocalPaths(api, name, localPaths);
    const submitted = await submit(api, name, id, { request, after });
    place.used();
    return submitted;
  }
  const { copy } = request;
  await using reservation = await reserve(api, name, id, { after, ...(copy && { copy }) });
  place.used();
  if (plan.images.length > 0) {
    const own = { project: name, reservation: { deployment: id, signal: reservation.signal } };
    await fetchImages(invocation, plan.images, services, { ...options, ...own });
    await data.warnOfAnonymousVolumes(services, () => true);
  }
  reservation.signal.throwIfAborted();
  await stored.store(services.flatMap(({ files }) => files));
  await saveLocalPaths(api, name, localPaths);
  // The cluster places a new volume where all of its users can run, so it must know them first.
  const hold = plan.binds.some(({ isNew }) => isNew);
  const submitted = await submit(api, name, id, { request, hold });
  if (hold) {
    await data.createVolumes(plan.binds, submitted.plan);
    await api.deployments.start(name, id);
  }
  reservation.handOver();
  return submitted;
}

function needsPreparation({ images, uploads, binds }: ProjectPlan): boolean {
  return images.length + uploads.length > 0 || binds.some(({ isNew }) => isNew);
}

/** The cluster refuses a count outside the bounds of an autoscaler. */
function asScaleError({ scale }: UpOptions): (error: unknown) => never {
  return (error) => {
    if (!scale || !ClientError.is(error) || error.code !== "bad-request") throw error;
    throw new CliError(`--scale: ${error.message}`, { hint: error.hint, exitCode: 2 });
  };
}
