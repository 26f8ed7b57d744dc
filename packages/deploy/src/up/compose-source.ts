// Compose files as a source of the pipeline.
import { markPromiseAsHandled } from "node:util";
import type { SubmittedDeployment } from "@flotilla/client";
import { SERVICES_MAX } from "@flotilla/internal";
import type { DeployContext } from "../context.js";
import { DeployError } from "../errors.js";
import type { DeployOptions } from "../options.js";
import type { PlanContext, Proposal, Source } from "../pipeline/source.js";
import { type Selection, selectServices } from "../project/selection.js";
import { warnOfOmittedFiles } from "../source/read-source.js";
import { checkPlan } from "./check-plan.js";
import { type EndpointState, readEndpointState } from "./endpoints.js";
import { configure, loaderOf } from "./load.js";
import { externalNetworksOf, warnOfDownNetworks } from "./networks.js";
import { detailsOf } from "./notes/details.js";
import { type PlannedUp, planUp, projectPlan } from "./plan.js";
import { type ProjectPlan, withEstimate } from "./project-plan.js";
import { readProject } from "./read-project.js";
import type { UpSettings } from "./settings.js";
import { needsPreparation, uploadOf } from "./upload.js";

/** A planned `up`. */
export interface ComposeProposal extends Proposal {
  readonly planned: PlannedUp;
  readonly settings: UpSettings;
  /** Read during the planning, which saves an unchanged `up` a round trip. */
  readonly endpointState: Promise<EndpointState>;
}

/** Returns the source for the Compose files that the options name. It loads them once. */
export function composeSource(options: DeployOptions): Source<ComposeProposal> {
  const { name, environment, services = [] } = options;
  const load = loaderOf(options);
  const selection = selectServices(load, services);
  markPromiseAsHandled(selection);
  let settings: UpSettings | undefined;

  return {
    kind: "release",
    async project() {
      try {
        return (await selection).project.name;
      } catch (error) {
        // The files may load without the named services.
        const given = name || environment?.["COMPOSE_PROJECT_NAME"];
        return given || (await load({}).catch(() => Promise.reject(error))).name;
      }
    },
    recordsFailure: () => !(settings ?? options).keepsSettings,
    copyOf: () => (settings ?? options).copy?.from,
    async plan(context) {
      settings ??= await configure(context, options, await selection);
      return propose(context, await selection, settings);
    },
  };
}

/** Converts the project, has the cluster plan it, and checks and reports the plan. */
async function propose(
  context: PlanContext,
  selection: Selection,
  settings: UpSettings,
): Promise<ComposeProposal> {
  refuseManualJobs(selection);
  refuseTooManyServices(selection, settings);
  const converted = await readProject(context, selection, settings);
  context.signal?.throwIfAborted();
  await context.requireTurn();
  const endpointState = readEndpointState(context.api, converted.services);
  markPromiseAsHandled(endpointState);

  const planned = await check(context, await planUp(context, converted, settings), settings);
  const { read, request, plan } = planned;
  const details = await detailsOf(context, planned, settings);
  warnOfOmittedFiles(context, read.source);
  await context.report({ type: "planned", plan, details });

  return {
    planned,
    settings,
    endpointState,
    request,
    release: { ...settings, directory: read.project.directory },
    consequences: plan.consequences,
    isUpToDate: planned.isSettled && !needsPreparation(plan),
    upload: uploadOf(planned, settings),
    onAccepted: () => read.data.recordPaths(),
    onSubmitted: (submitted) =>
      context.report({ type: "replanned", plan: finalPlan(planned, submitted, settings) }),
  };
}

/** Throws if a named service is a job without a schedule, which `up` would not run. */
function refuseManualJobs({ project, names }: Selection): void {
  const job = names.find((name) => {
    const { triggers } = project.services[name] ?? {};
    return triggers !== undefined && triggers.schedule === undefined;
  });
  if (job === undefined) return;
  throw new DeployError("invalid-argument", `cannot start ${job}: it is a job without a schedule`, {
    hint: `flotilla compose run ${job}`,
  });
}

/** Throws before the conversion if the cluster would refuse the request for its size. */
function refuseTooManyServices(
  { project, names, selected }: Selection,
  { deps }: UpSettings,
): void {
  const count = deps || names.length === 0 ? selected.size : new Set(names).size;
  if (count <= SERVICES_MAX) return;
  const message = `cannot deploy project ${project.name}: it has ${count} services, and the limit is ${SERVICES_MAX}`;
  throw new DeployError("too-large", message, { hint: "split it into several projects" });
}

/** Throws if the cluster cannot run a plan. Adds the consequences that only the client can see. */
async function check(
  context: DeployContext,
  planned: PlannedUp,
  settings: UpSettings,
): Promise<PlannedUp> {
  const { read, plan, isLimited } = planned;
  const names = read.services.map(({ service }) => service);
  if (!isLimited) await warnOfDownNetworks(context, externalNetworksOf(read.project, names));
  const consequences = await checkPlan(context, planned, settings);
  return { ...planned, plan: { ...plan, ...(consequences.length > 0 && { consequences }) } };
}

/** Returns the plan that the cluster carries out, with the images and uploads that were sent for it. */
export function finalPlan(
  { read, plan: checked }: PlannedUp,
  submitted: SubmittedDeployment,
  settings: UpSettings,
): ProjectPlan {
  const revised = withEstimate(projectPlan(read, submitted.plan, settings), checked);
  // The submitted plan lacks the consequences that only the client can see.
  const all = [...(checked.consequences ?? []), ...(revised.consequences ?? [])];
  const consequences = [...new Map(all.map((each) => [each.name, each])).values()];
  const { images, uploads } = checked;
  return { ...revised, images, uploads, ...(consequences.length > 0 && { consequences }) };
}
