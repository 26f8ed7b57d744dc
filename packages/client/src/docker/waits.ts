import { ClientError, type UnitInfo, type UnitStateInfo } from "../index.js";
import { containerStatus, statesOfUnit } from "../status/container-status.js";
import type { DockerContainer } from "./names.js";
import { hasEnded } from "./state.js";

/** The time limits for a start, which may pull an image, and for a stop beyond its timeout. */
const START_MS = 300_000;
const STOP_MS = 600_000;
/** A machine may be about to register, or another unit about to leave. */
const UNPLACED_MS = 10_000;
/** The lowest exit status that the supervisor uses for a command that could not be executed. */
const NOT_EXECUTED = 200;
/** A container that has had no exit code after so many restarts cannot even be prepared. */
const UNANSWERED_MAX = 4;

/** Units, and states that are at least as new. */
export interface UnitSnapshot {
  readonly units: readonly UnitInfo[];
  readonly states: readonly UnitStateInfo[];
}

/** The caller's view of the cluster. The CLI polls the API, whereas flotillad has the records. */
export interface ContainerObserver {
  /** Yields the present, and again at least once a second. It must include the containers being changed. */
  watch(): AsyncIterable<UnitSnapshot>;
  /** Returns the code of a container's last exit, if it has one. */
  exitCodeOf(container: DockerContainer): Promise<number | undefined>;
  /** Returns the error to throw for a container that did not start. */
  startError(container: DockerContainer): Promise<Error>;
}

/** Waits until no machine runs these units. Returns the snapshot that shows it. */
export async function untilStopped(
  observer: ContainerObserver,
  units: ReadonlySet<string>,
  timeoutMs = 0,
): Promise<UnitSnapshot> {
  const deadline = performance.now() + STOP_MS + timeoutMs;
  let waiting: UnitStateInfo | undefined;
  for await (const snapshot of observer.watch()) {
    waiting = snapshot.states.find((state) => units.has(state.name) && isUp(state));
    if (waiting === undefined) return snapshot;
    if (performance.now() > deadline) break;
  }
  throw new ClientError("timeout", `timed out waiting for ${waiting?.name} to stop`, {
    hint: "flotilla compose kill ends it at once",
  });
}

function isUp({ launched, active }: UnitStateInfo): boolean {
  return launched === true || (active !== "inactive" && active !== "failed");
}

/** Waits until the program of a one-off has started. It may have exited since. */
export async function untilStarted(
  observer: ContainerObserver,
  before: DockerContainer,
): Promise<void> {
  const began = performance.now();
  for await (const snapshot of observer.watch()) {
    const now = findAgain(before, snapshot);
    // It has exited and was removed.
    if (now === undefined) return;

    const verdict = await judgeStart(observer, before, now);
    if (verdict === "started") return;
    const limitMs = now.status === "unplaced" ? UNPLACED_MS : START_MS;
    if (verdict === "failed" || performance.now() - began > limitMs) {
      throw await observer.startError(now);
    }
  }
}

/** Returns a one-off as a later snapshot has it. */
export function findAgain(
  container: DockerContainer,
  { units, states }: UnitSnapshot,
): DockerContainer | undefined {
  const unit = units.find(({ name }) => name === container.unit.name);
  if (unit === undefined) return undefined;
  const [state] = statesOfUnit(unit, states);
  return { ...container, unit, state, status: containerStatus(unit, state) };
}

async function judgeStart(
  observer: ContainerObserver,
  before: DockerContainer,
  now: DockerContainer,
): Promise<"started" | "failed" | "pending"> {
  const { state, status } = now;
  if (status === "completed") return "started";
  if (state?.changedAt === before.state?.changedAt) return "pending";

  // An attached one-off stays active once it has exited.
  if (state?.sub === "exited") return "started";
  if (state?.mainPid && !state.settingUp && status !== "stopping") return "started";
  if (!hasEnded(status) && status !== "restarting") return "pending";

  const code = await observer.exitCodeOf(now);
  if (code !== undefined && code < NOT_EXECUTED) return "started";
  // It has no exit code either if it has just started again.
  const mayHaveRun =
    code === undefined && status === "restarting" && (state?.restarts ?? 0) < UNANSWERED_MAX;
  return status === "exited" || mayHaveRun ? "pending" : "failed";
}
