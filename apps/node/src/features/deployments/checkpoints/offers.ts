import type { LeaveOutOffer } from "@flotilla/client";
import { NodeError } from "../../../errors.js";
import type { CaptureJob, Coordinator, Part } from "../../data/index.js";

/** A plan offers to leave out data of this size, even if it fits. */
const LARGE_BYTES = 10 * 2 ** 30;
/** How many parts are measured one by one. They are measured concurrently. */
const MEASURED_MAX = 32;

/** The answer to a check. It has neither field if the machine has not answered in time. */
interface Checked {
  readonly sizeBytes?: number | undefined;
  readonly problem?: string;
}

/**
 * Has the machines check the data that a checkpoint copies, and returns what the user may want to leave
 * out: data that is large, and data with which the checkpoint would fail.
 */
export async function findOffers(
  job: CaptureJob,
  coordinator: Pick<Coordinator, "check">,
): Promise<LeaveOutOffer[]> {
  // A snapshot needs no room, and the data of `up --from` is no checkpoint.
  const copied = job.targets ? [] : job.parts.filter((part) => part.method === "copy");
  const check = (parts: Part[]): Promise<Checked> => checkParts(job, parts, coordinator);
  const checkOne = async (part: Part) => ({
    name: part.path ?? part.name,
    ...(await check([part])),
  });
  const [together, each] = await Promise.all([
    copied.length > 1 ? check(copied) : undefined,
    Promise.all(copied.slice(0, MEASURED_MAX).map(checkOne)),
  ]);

  // If the parts only fail together, the largest takes the blame.
  const [largest] = each.toSorted((a, b) => (b.sizeBytes ?? 0) - (a.sizeBytes ?? 0));
  const sharedProblem = each.some(({ problem }) => problem) ? undefined : together?.problem;

  return each.flatMap((checked): LeaveOutOffer[] => {
    const { name, sizeBytes } = checked;
    const problem = checked === largest ? (checked.problem ?? sharedProblem) : checked.problem;
    if (problem !== undefined) return [{ name, reason: problem, isRequired: true }];
    if (sizeBytes === undefined) return [{ name, reason: "it is too large to measure quickly" }];
    const reason = `it has ${Math.round(sizeBytes / 2 ** 30)} GiB`;
    return sizeBytes >= LARGE_BYTES ? [{ name, reason }] : [];
  });
}

async function checkParts(
  job: CaptureJob,
  parts: Part[],
  coordinator: Pick<Coordinator, "check">,
): Promise<Checked> {
  try {
    return { sizeBytes: await coordinator.check({ ...job, parts, verb: "copy it" }) };
  } catch (error) {
    if (!NodeError.is(error)) throw error;
    return { problem: error.message };
  }
}
