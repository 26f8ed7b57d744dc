import type { Clock } from "../clock.js";
import type { SupervisorOptions } from "../options.js";

/** How long a start waits for permission. It allows for a leader election, with a margin. */
const ANSWER_MS_MAX = 30_000;

type MayStart = NonNullable<SupervisorOptions["mayStart"]>;

/** Wraps `mayStart` with a timeout, and logs refusals to the unit's journal. */
export function boundedPermission(
  mayStart: MayStart,
  clock: Clock,
  log: (unit: string, message: string) => void,
): MayStart {
  const refuse = (unit: string, why: string): false => {
    log(unit, `Start skipped: ${why}.`);
    return false;
  };
  const ask = (unit: string, signal: AbortSignal): boolean | Promise<boolean> => {
    try {
      return mayStart(unit, signal);
    } catch (error) {
      return Promise.reject(error);
    }
  };
  return (unit, signal) => {
    const answer = ask(unit, signal);
    if (typeof answer === "boolean")
      return answer || refuse(unit, "permission to start was denied");
    return refusalOf(answer, clock, signal).then((why) => why === undefined || refuse(unit, why));
  };
}

/** Resolves to the reason for refusal, or undefined if permitted or if the job ends first. */
async function refusalOf(
  answer: Promise<boolean>,
  clock: Clock,
  signal: AbortSignal,
): Promise<string | undefined> {
  const answered = answer.then(
    (may) => (may ? undefined : "permission to start was denied"),
    String,
  );
  let cancel = (): void => {};
  const late = new Promise<string>((resolve) => {
    cancel = clock.setTimer(ANSWER_MS_MAX, () =>
      resolve("timed out waiting for permission to start"),
    );
  });
  const over = new Promise<undefined>((resolve) => {
    signal.addEventListener("abort", () => resolve(undefined), { once: true });
  });
  try {
    return await Promise.race([over, answered, late]);
  } finally {
    cancel();
  }
}
