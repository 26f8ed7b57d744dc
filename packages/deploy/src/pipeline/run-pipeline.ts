// The order of steps that every deployment takes, whatever its source.
import { markPromiseAsHandled } from "node:util";
import { ClientError, type DeploymentInfo, type SubmittedDeployment } from "@flotilla/client";
import { isActiveDeployment, isOvertaken, QueueTicket } from "@flotilla/client/internal";
import { abortable } from "@flotilla/internal";
import { callOptions, type UpContext } from "../context.js";
import { followToEnd } from "./follow.js";
import { withProvenance } from "./release.js";
import { reportFailure } from "./report-failure.js";
import { reserve } from "./reservation.js";
import type { Proposal, Source, Upload } from "./source.js";

/** How far the pipeline goes. */
export type LastStep = "plan" | "submit" | "follow";

/** The result of a run that has succeeded. */
export interface Outcome<Proposed extends Proposal> {
  readonly proposal: Proposed;
  /** Absent after a dry run, and if the project was up to date. */
  readonly submitted?: SubmittedDeployment;
  /** The last known state of the submitted deployment. */
  readonly deployment?: DeploymentInfo;
}

/** One deployment's turn in the queue of its project. */
interface Turn {
  readonly context: UpContext;
  readonly project: string;
  readonly ticket: QueueTicket;
}

/**
 * Plans a source, waits for the project's other deployments, reserves the project, uploads, submits,
 * and follows the deployment. If a release fails before the cluster has it, this tells the cluster.
 */
export async function runPipeline<Proposed extends Proposal>(
  context: UpContext,
  source: Source<Proposed>,
  lastStep: LastStep,
): Promise<Outcome<Proposed>> {
  const beganMs = performance.now();
  const project = await source.project();
  if (lastStep === "plan") {
    const planning = source.plan({ ...context, project, isDryRun: true, async requireTurn() {} });
    return { proposal: await abortable(planning, context.signal) };
  }

  const { proposal, submitted } = await submitInTurn(context, source, project, beganMs);
  if (submitted === undefined) return { proposal };

  await proposal.onSubmitted?.(submitted);
  await context.report({ type: "submitted", ...submitted });
  const deployment =
    lastStep === "follow" ? await followToEnd(context, submitted) : submitted.deployment;
  return { proposal, submitted, deployment };
}

/** Repeats the attempt until the cluster has the deployment. A plan depends on what is deployed. */
async function submitInTurn<Proposed extends Proposal>(
  context: UpContext,
  source: Source<Proposed>,
  project: string,
  beganMs: number,
): Promise<Outcome<Proposed>> {
  for (;;) {
    await using ticket = new QueueTicket(context.api, project, {
      ...callOptions(context),
      beganMs,
      onWait: (active, ahead) => void context.report({ type: "queued", project, active, ahead }),
    });
    const turn = { context, project, ticket };
    try {
      let outcome = await attempt(turn, source).catch(ifOvertaken);
      while (outcome === "overtaken") {
        await ticket.wait();
        outcome = await attempt(turn, source).catch(ifOvertaken);
      }
      // A refusal has ended the deployment, so its repetition needs a new ticket.
      if (outcome !== "newly-accepted") return outcome;
    } catch (error) {
      // The cluster knows the end of a deployment that has used its ticket.
      if (source.kind === "release" && !ticket.isUsed && source.recordsFailure?.() !== false) {
        const from = source.copyOf?.();
        await reportFailure(context, { project, id: ticket.id, from, error });
      }
      throw error;
    }
  }
}

/** Plans and submits once. Rejects with `deployment-in-progress` if another deployment comes first. */
async function attempt<Proposed extends Proposal>(
  turn: Turn,
  source: Source<Proposed>,
): Promise<Outcome<Proposed> | "newly-accepted"> {
  const { context, project, ticket } = turn;
  const { consent } = context;

  // The planning changes nothing, so an abort need not wait for its requests.
  const newest = source.kind === "release" ? newestOfIdle(turn) : Promise.resolve(undefined);
  markPromiseAsHandled(newest);
  const requireTurn = async (): Promise<void> => void (await newest);
  const planning = source.plan({ ...context, project, isDryRun: false, requireTurn });
  const proposal = await abortable(planning, context.signal);
  // The cluster refuses the request if its newest deployment is no longer this one.
  const after = await abortable(newest, context.signal);

  await consent.require(proposal.consequences);
  await proposal.onAccepted?.();
  if (proposal.isUpToDate) return { proposal };

  const { expected, upload } = proposal;
  const request = await abortable(
    withProvenance(context, proposal.request, proposal.release),
    context.signal,
  );
  if (upload !== undefined) {
    return {
      proposal,
      submitted: await uploadAndSubmit(turn, { request, expected }, upload, after),
    };
  }
  const conditions = { ...(after !== undefined && { after }), ...(expected && { expected }) };
  try {
    const submitted = await ticket.submit({ request, ...conditions, ...consent.acceptance });
    return { proposal, submitted };
  } catch (error) {
    if (!ClientError.is(error) || consent.missing(error.consequences).length === 0) throw error;
    await consent.require(error.consequences);
    return "newly-accepted";
  }
}

/** Uploads while the project is reserved, so that no other deployment retags or deletes what is sent. */
async function uploadAndSubmit(
  { context, project, ticket }: Turn,
  { request, expected }: Proposal,
  upload: Upload,
  after: string | undefined,
): Promise<SubmittedDeployment> {
  const preparation = { ...upload.reservation, ...(after !== undefined && { after }) };
  await using reservation = await reserve(context, project, ticket.id, preparation);
  ticket.markUsed();
  try {
    await upload.send({ ...context, signal: reservation.signal }, ticket.id);

    // An image that was built or pulled meanwhile can add consequences.
    const { fill } = upload;
    const body = { request, ...(expected && { expected }), ...(fill && { hold: true }) };
    const submitted = await context.consent.send((acceptance) =>
      ticket.submit({ ...body, ...acceptance }),
    );
    if (fill) {
      await fill(submitted);
      context.signal?.throwIfAborted();
      await context.api.deployments.start(project, ticket.id, callOptions(context));
    }
    reservation.handOver();
    return submitted;
  } catch (error) {
    throw await reservation.explain(error);
  }
}

/** Returns the ID of the project's newest deployment, or `""` if it has none. Rejects if one is active. */
async function newestOfIdle({ context, project }: Turn): Promise<string> {
  const deployments = await context.api.deployments.list(project);
  if (deployments.some(isActiveDeployment)) {
    throw new ClientError("deployment-in-progress", `project ${project} is being deployed`);
  }
  return deployments.at(-1)?.id ?? "";
}

function ifOvertaken(error: unknown): "overtaken" {
  if (isOvertaken(error)) return "overtaken";
  throw error;
}
