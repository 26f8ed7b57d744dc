// Finds the data that a checkpoint is better taken without. A user may accept such an offer, and a default
// checkpoint accepts all of them.
import type { LeaveOutOffer, OmittedData } from "@flotilla/client";
import { NodeError } from "../../../errors.js";
import type { Part } from "../records.js";
import type { CaptureJob } from "./coordinator.js";

/** Checks a job as `Coordinator.check` does. */
export type CheckJob = (job: CaptureJob) => Promise<number | undefined>;

/** A job without some of its parts. */
export interface Fitted {
  readonly job: CaptureJob;
  readonly omitted: readonly OmittedData[];
}

/** Data of this size is offered even if it fits. */
const LARGE_BYTES = 10 * 2 ** 30;
/** How many parts are measured one by one. They are measured concurrently. */
const MEASURED_MAX = 32;
const UNMEASURED = "it is too large to measure quickly";

/** The answer to a check. It has neither field if the machine has not answered in time. */
interface Checked {
  readonly sizeBytes?: number | undefined;
  readonly problem?: string;
}

/** Has the machines check a job's data. Returns the data that is large, or with which the checkpoint would fail. */
export async function findOffers(job: CaptureJob, checkJob: CheckJob): Promise<LeaveOutOffer[]> {
  // The data of `up --from` is no checkpoint.
  if (job.targets) return [];
  // A snapshot needs no room, but a default checkpoint must also do without one that is impossible.
  const checked = job.parts.filter((part) => job.isDefault || part.method === "copy");
  const check = (parts: Part[]): Promise<Checked> => checkParts(job, parts, checkJob);
  const checkOne = async (part: Part) => ({ name: nameOf(part), ...(await check([part])) });
  const [together, each] = await Promise.all([
    checked.length > 1 ? check(checked) : undefined,
    Promise.all(checked.slice(0, MEASURED_MAX).map(checkOne)),
  ]);

  // If the parts only fail together, the largest takes the blame.
  const [largest] = each.toSorted((a, b) => (b.sizeBytes ?? 0) - (a.sizeBytes ?? 0));
  const sharedProblem = each.some(({ problem }) => problem) ? undefined : together?.problem;

  return each.flatMap((answer): LeaveOutOffer[] => {
    const { name, sizeBytes } = answer;
    const problem = answer === largest ? (answer.problem ?? sharedProblem) : answer.problem;
    if (problem !== undefined) return [{ name, reason: problem, isRequired: true }];
    if (sizeBytes === undefined) return [{ name, reason: UNMEASURED }];
    const reason = `it has ${Math.round(sizeBytes / 2 ** 30)} GiB`;
    return sizeBytes >= LARGE_BYTES ? [{ name, reason }] : [];
  });
}

/** Leaves out the parts that one check finds unfit. Those that it could not measure stay, for {@link fit} to judge. */
export async function fitQuickly(job: CaptureJob, checkJob: CheckJob): Promise<Fitted> {
  const offers = await findOffers(job, checkJob);
  const certain = offers.filter(({ reason }) => reason !== UNMEASURED);
  return accept({ job, omitted: [] }, certain);
}

/** Leaves out parts until the rest passes the check. Each round but the last removes a part. */
export async function fit(job: CaptureJob, checkJob: CheckJob): Promise<Fitted> {
  let fitted: Fitted = { job, omitted: [] };
  for (;;) {
    const offers = await findOffers(fitted.job, checkJob);
    if (offers.length === 0) return fitted;
    fitted = accept(fitted, offers);
  }
}

function accept({ job, omitted }: Fitted, offers: readonly LeaveOutOffer[]): Fitted {
  const unfit = job.parts.filter((part) => offers.some(({ name }) => name === nameOf(part)));
  if (unfit.length === 0) return { job, omitted };

  const parts = job.parts.filter((part) => !unfit.includes(part));
  const leftOut = [...(job.leftOut ?? []), ...unfit.map(({ name }) => name)];
  const added = offers.map(({ name, reason }) => ({ name, reason }));
  return { job: { ...job, parts, leftOut }, omitted: [...omitted, ...added] };
}

async function checkParts(job: CaptureJob, parts: Part[], checkJob: CheckJob): Promise<Checked> {
  try {
    return { sizeBytes: await checkJob({ ...job, parts, verb: "copy it" }) };
  } catch (error) {
    if (!NodeError.is(error)) throw error;
    return { problem: error.message };
  }
}

function nameOf({ path, name }: Part): string {
  return path ?? name;
}
