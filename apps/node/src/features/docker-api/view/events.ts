import type { Entry } from "./entries.js";

/** Something that has happened to a container. */
export interface Change {
  readonly entry: Entry;
  /** Docker's word, such as `start` or `health_status: healthy`. */
  readonly action: string;
  /** Present for `connect` and `disconnect`, which are events of this network. */
  readonly network?: string;
  readonly attributes?: Readonly<Record<string, string>>;
}

const isRunning = (entry: Entry | undefined): boolean => entry?.details.dockerState === "running";

/** Tells whether a container has been told to stop. */
const isTold = ({ isStopping, isLeaving, details }: Entry): boolean =>
  isStopping || isLeaving || details.status === "stopped";

/** Returns Docker's events for the change of one unit's containers, in Docker's order. */
export function changesBetween(before: readonly Entry[], after: readonly Entry[]): Change[] {
  const sameIn = (all: readonly Entry[], { details }: Entry): Entry | undefined =>
    all.find((one) => one.details.id === details.id);
  return [
    ...before.flatMap((old) => (sameIn(after, old) ? [] : removal(old))),
    ...after.flatMap((entry) => changesOf(sameIn(before, entry), entry)),
  ];
}

function removal(entry: Entry): Change[] {
  const end = isRunning(entry) ? [...signal(entry, entry), ...exit(entry, entry, true)] : [];
  return [...end, { entry, action: "destroy" }];
}

/** States are published in batches, so a whole run may lie between two of them. */
function changesOf(old: Entry | undefined, entry: Entry): Change[] {
  const changes: Change[] = old ? [] : [{ entry, action: "create" }];
  const { startedAt, health } = entry.details;
  const isNewRun = startedAt !== undefined && !isSameRun(old, entry);
  const isStopped = isTold(entry);
  const oomAt = newOomKill(old, entry);
  const isOomOfNewRun = oomAt !== undefined && isNewRun && oomAt >= startedAt;
  if (oomAt !== undefined && !isOomOfNewRun) changes.push({ entry, action: "oom" });
  if (old && isRunning(old)) {
    if (isStopped) changes.push(...signal(old, entry));
    if (isNewRun || !isRunning(entry)) changes.push(...exit(old, entry, isTold(old) || isStopped));
  }
  const hasStarted = isNewRun || (isRunning(entry) && !isRunning(old));
  if (hasStarted) changes.push(...ofNetworks(entry, "connect"), { entry, action: "start" });
  if (isOomOfNewRun) changes.push({ entry, action: "oom" });
  if (hasStarted && !isRunning(entry)) changes.push(...exit(entry, entry, false));
  // As in Docker, only a change of health is an event, and `starting` is none.
  const isNewHealth = hasStarted || health !== old?.details.health;
  if (isRunning(entry) && isNewHealth && health !== undefined && health !== "starting") {
    changes.push({ entry, action: `health_status: ${health}` });
  }
  return changes;
}

/** Returns the time of an OOM kill that has not been announced. */
function newOomKill(old: Entry | undefined, entry: Entry): number | undefined {
  const { oomKilledAt = 0, loadedAt = 0 } = entry.details.state?.container ?? {};
  const announcedAt = old?.details.state?.container?.oomKilledAt ?? 0;
  return oomKilledAt > Math.max(announcedAt, loadedAt) ? oomKilledAt : undefined;
}

/** If a state has no start time, `startedAt` is that of its last change. So the same PID counts too. */
function isSameRun(old: Entry | undefined, { details, machine }: Entry): boolean {
  if (old === undefined || old.machine !== machine) return false;
  const pid = details.state?.mainPid;
  return (
    old.details.startedAt === details.startedAt || (!!pid && pid === old.details.state?.mainPid)
  );
}

function signal(old: Entry, entry: Entry): Change[] {
  return isTold(old) ? [] : [{ entry, action: "kill", attributes: { signal: "15" } }];
}

/** The event is about the run of `old`, whose machine may be gone. */
function exit(old: Entry, entry: Entry, isStop: boolean): Change[] {
  const { exitCode = entry.lastExitCode ?? 0, finishedAt = Date.now() } = entry.details;
  const seconds = Math.floor(
    Math.max(0, finishedAt - (old.details.startedAt ?? finishedAt)) / 1_000,
  );
  const attributes = { exitCode: `${exitCode}`, execDuration: `${seconds}` };
  return [
    ...ofNetworks(old, "disconnect"),
    ...(isStop ? [{ entry: old, action: "stop" }] : []),
    { entry: old, action: "die", attributes },
  ];
}

function ofNetworks(entry: Entry, action: string): Change[] {
  return entry.details.networks.map((network) => ({ entry, action, network }));
}
