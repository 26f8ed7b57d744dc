import type { ContainerStatus, UnitInfo, UnitStateInfo } from "@flotilla/client";
import type { ContainerVerdict, ServiceVerdict } from "@flotilla/client/internal/status";
import {
  composeServiceOf,
  containerStatus,
  isServiceContainer,
  judgeServices,
  runStatus,
} from "@flotilla/client/internal/status";

export type Tone = "good" | "busy" | "bad" | "idle";

/** A unit's condition in one or two words, and the reason if it is not running. */
export interface Condition {
  readonly tone: Tone;
  readonly label: string;
  readonly detail?: string;
  /** Present if a container has a problem. `reason` follows its name, such as `exited with code 1`. */
  readonly fault?: { readonly unit: string; readonly reason: string };
}

/** A unit joined with its states on machines. */
export interface Unit extends UnitInfo {
  readonly states: readonly UnitStateInfo[];
  readonly condition: Condition;
  /** The template of an instance, such as `web@.service`. */
  readonly template: string | undefined;
  /** The verdict on the service that it is a replica of. */
  readonly verdict: ServiceVerdict | undefined;
}

/** The units of a project, the instances of a template, or one unit. */
export interface Application {
  readonly name: string;
  readonly kind: "project" | "template" | "unit";
  readonly units: readonly Unit[];
  readonly condition: Condition;
  /** False for a project after `compose down`, and before its first `up`. */
  readonly isDeployed: boolean;
}

/** A service of a Compose project, or a folder's unit with its instances. */
export interface Service {
  readonly name: string;
  /** The template of its replicas, or the unit of a global service. */
  readonly main: Unit;
  readonly units: readonly Unit[];
  readonly condition: Condition;
}

const SEVERITY: Readonly<Record<Tone, number>> = { bad: 0, busy: 1, good: 2, idle: 3 };

export const TONES: Readonly<Record<ContainerStatus, Tone>> = {
  running: "good",
  healthy: "good",
  pending: "busy",
  starting: "busy",
  stopping: "busy",
  unplaced: "bad",
  unhealthy: "bad",
  restarting: "bad",
  failed: "bad",
  stopped: "idle",
  exited: "idle",
  completed: "idle",
} as const;

/** Compares with numbers in order: web@2 comes before web@10. */
export const compareNames: (a: string, b: string) => number = new Intl.Collator("en", {
  numeric: true,
}).compare;

export function isTemplate(name: string): boolean {
  return /@\.[a-z]+$/.test(name);
}

/** Tells whether a unit only holds the network that some Compose services share. Users do not see it. */
export function isHelper(unit: UnitInfo): boolean {
  const { name } = unit;
  if (!composeServiceOf(unit) || isTemplate(name) || name.endsWith(".timer")) return false;
  return !isServiceContainer(unit);
}

const PROXY = "flotilla-ingress.service";
const DASHBOARD_ROUTE = "flotilla-ingress-dashboard.service";
const GUARD_ROUTES = "flotilla-ingress-guard.service";
/** These units only carry routes of Flotilla's own, and never run. */
const ROUTE_HOLDERS = [DASHBOARD_ROUTE, GUARD_ROUTES];

/** The units that Flotilla adds for itself, with the names under which they are shown. */
export const OWN_UNITS: ReadonlyMap<string, string> = new Map([
  [PROXY, "Ingress proxy"],
  [DASHBOARD_ROUTE, "Dashboard route"],
  [GUARD_ROUTES, "Protected routes"],
]);

/** Tells whether Flotilla has added a unit for itself. */
export function isOwn({ name }: UnitInfo): boolean {
  return OWN_UNITS.has(name);
}

/** Tells whether a unit is listed and counted: it is no template, helper or holder of routes. */
export function isListed(unit: UnitInfo): boolean {
  return !isTemplate(unit.name) && !isHelper(unit) && !ROUTE_HOLDERS.includes(unit.name);
}

export function templateOf(name: string): string | undefined {
  const match = /^([^@]+@).+(\.[a-z]+)$/.exec(name);
  return match === null ? undefined : `${match[1]}${match[2]}`;
}

/** The name without `.service`, which nearly all units share. */
export function shortName(name: string): string {
  return name.replace(/\.service$/, "");
}

/** Sorts problems first, then by name with numbers in order. */
export function byCondition(
  a: { readonly name: string; readonly condition: Condition },
  b: { readonly name: string; readonly condition: Condition },
): number {
  return SEVERITY[a.condition.tone] - SEVERITY[b.condition.tone] || compareNames(a.name, b.name);
}

/** The condition of a unit on one of its machines. */
export function conditionOn(unit: Unit, machine: string): Condition {
  const judged = judgedContainers(unit, unit.verdict).find((one) => one.state?.machine === machine);
  if (judged) return verdictCondition(judged);
  const state = unit.states.find((one) => one.machine === machine);
  return state ? stateCondition(state, unit) : unit.condition;
}

/** A unit that is not launched has no problem to judge, but a socket or a timer may have started it. */
function judgedContainers(unit: UnitInfo, verdict: ServiceVerdict | undefined): ContainerVerdict[] {
  if (unit.desired !== "launched") return [];
  return verdict?.containers.filter((one) => one.unit.name === unit.name) ?? [];
}

function verdictCondition({ unit, state, status, reason }: ContainerVerdict): Condition {
  if (reason !== undefined) {
    return {
      tone: "bad",
      label: status,
      detail: `It ${reason}`,
      fault: { unit: unit.name, reason },
    };
  }
  // Without a problem, a restart is a planned one.
  const tone = TONES[status] === "bad" ? "busy" : TONES[status];
  const detail = state && detailOf(state, status);
  return { tone, label: status, ...(detail && { detail }) };
}

/** For units that have no verdict, such as timers, sockets and one-off containers. */
function stateCondition(state: UnitStateInfo, unit: UnitInfo): Condition {
  // A container that ignores its stop signal is killed, and its machine reports that as a failure.
  const wasKilled = state.active === "failed" && unit.run?.type === "stopped";
  const hasEnded = state.active === "inactive" || wasKilled;
  const label = hasEnded ? containerStatus(unit, state) : runStatus(state);
  const detail = detailOf(state, label);
  return { tone: TONES[label], label, ...(detail && { detail }) };
}

function detailOf(
  { health, progress, notStarted }: UnitStateInfo,
  status: ContainerStatus,
): string | undefined {
  if (status === "failed") return notStarted && `Start job: ${notStarted}`;
  if (status !== "starting") return undefined;
  return progress ?? (health && "Its health check has not passed yet");
}

function worstOf(conditions: readonly Condition[]): Condition | undefined {
  return conditions.toSorted((a, b) => SEVERITY[a.tone] - SEVERITY[b.tone])[0];
}

function conditionOf(
  unit: UnitInfo,
  states: readonly UnitStateInfo[],
  verdict: ServiceVerdict | undefined,
): Condition {
  const judged = worstOf(judgedContainers(unit, verdict).map(verdictCondition));
  if (judged) return judged;
  if (isTemplate(unit.name) && unit.desired !== "launched")
    return { tone: "idle", label: "template" };
  if (unit.unplaced !== undefined && !unit.finished)
    return { tone: "bad", label: "unplaced", detail: unit.unplaced };
  const reported = unit.finished ? [] : states.map((state) => stateCondition(state, unit));
  const label = containerStatus(unit, undefined);
  return worstOf(reported) ?? { tone: TONES[label], label };
}

/** `awaits` has the reasons why units wait, by name. */
export function joinUnits(
  units: readonly UnitInfo[],
  states: readonly UnitStateInfo[],
  awaits: ReadonlyMap<string, string> = new Map(),
): Unit[] {
  const statesOf = groupBy(states, ({ name }) => name);
  const verdictOf = new Map<string, ServiceVerdict>();
  for (const verdict of judgeServices(units, states)) {
    for (const { unit } of verdict.containers) verdictOf.set(unit.name, verdict);
  }
  return units
    .map((unit) => {
      const own = statesOf.get(unit.name) ?? [];
      const verdict = verdictOf.get(unit.name);
      const reason = awaits.get(unit.name);
      const condition = {
        ...conditionOf(unit, own, verdict),
        ...(reason && { detail: reason.replace(/^it /, "It ") }),
      };
      return { ...unit, states: own, condition, template: templateOf(unit.name), verdict };
    })
    .sort(byCondition);
}

/** Tells whether a folder's service is stopped because it waits for a timer, socket or path of its name. */
export function awaitsTrigger(unit: Unit, members: readonly Unit[]): boolean {
  if (unit.folder === undefined || unit.condition.tone !== "idle") return false;
  const triggers = ["timer", "socket", "path"].map((type) => `${shortName(unit.name)}.${type}`);
  return members.some(({ name }) => triggers.includes(name));
}

/**
 * Sums up units as "2/3 running". Completed units, schedules and their jobs do not count, and stopped
 * and exited units are added. It is red if a service is down, and yellow if one is only degraded.
 */
export function summarize(all: readonly Unit[]): Condition {
  const isSchedule = ({ name, compose }: Unit): boolean => !!compose && name.endsWith(".timer");
  const units = all.filter(
    (unit) => isListed(unit) && !isSchedule(unit) && !awaitsTrigger(unit, all),
  );
  const active = units.filter(({ condition }) => condition.tone !== "idle");
  if (active.length === 0) {
    const isScheduled = all.some((unit) => isSchedule(unit) && unit.desired === "launched");
    if (isScheduled) return { tone: "good", label: "scheduled" };
    const isDone = units.length > 0 && units.every(({ finished }) => finished);
    return { tone: "idle", label: isDone ? "completed" : "stopped" };
  }

  const running = active.filter(({ condition }) => condition.tone === "good").length;
  const ended = ["stopped", "exited"].flatMap((status) => {
    const { length } = units.filter(({ condition }) => condition.label === status);
    return length > 0 ? `${length} ${status}` : [];
  });
  const label = [`${running}/${active.length} running`, ...ended].join(", ");
  const faulty = active.filter(({ condition }) => condition.tone === "bad");
  const dead = faulty.filter(({ verdict }) => verdict?.severity !== "warning");
  const tone = dead.length > 0 ? "bad" : running < active.length ? "busy" : "good";
  // A container that only waits for another is a consequence.
  const candidates = dead.length > 0 ? dead : faulty;
  const cause = candidates.find(({ blockedBy }) => blockedBy === undefined) ?? candidates[0];
  const fault = cause?.condition.fault;
  return { tone, label, ...(fault && { fault }) };
}

/** Like {@link summarize}, for all units of a project, which has none after `compose down`. */
export function summarizeProject(members: readonly Unit[]): Condition {
  return members.length === 0 ? { tone: "idle", label: "not deployed" } : summarize(members);
}

/** Groups units by project, or else by template. `projects` are listed even if they have no unit. */
export function groupApplications(
  units: readonly Unit[],
  projects: readonly string[] = [],
): Application[] {
  const ofUsers = units.filter((unit) => !isOwn(unit));
  const groups = groupBy(ofUsers, ({ compose, template, name }) =>
    compose ? `/${compose.project}` : (template ?? name),
  );
  for (const name of projects) if (!groups.has(`/${name}`)) groups.set(`/${name}`, []);
  return [...groups]
    .map(([key, members]): Application => {
      const kind = key.startsWith("/") ? "project" : isTemplate(key) ? "template" : "unit";
      const name = kind === "project" ? key.slice(1) : key;
      const condition = kind === "unit" ? members[0]!.condition : summarizeProject(members);
      const isDeployed = members.length > 0;
      return { name, kind, units: members.filter(isListed), condition, isDeployed };
    })
    .sort(byCondition);
}

/** A folder's instances count as one service, like the replicas of Compose. */
function serviceOf({ compose, folder, template, name }: Unit): string {
  return folder === undefined ? (compose?.service ?? "") : shortName(template ?? name);
}

/** Groups the units of one project by service. */
export function groupServices(members: readonly Unit[]): Service[] {
  return [...groupBy(members, serviceOf)]
    .map(([name, own]): Service => {
      // A service may also have a timer and a pod.
      const stem = `${own[0]!.compose?.project}-${name}`;
      const isMain = (unit: string): boolean => [`${stem}@`, stem, name].includes(shortName(unit));
      const main = own.find((unit) => isMain(unit.name)) ?? own[0]!;
      const units = own.filter(isListed);
      return { name, main, units, condition: summarize(units) };
    })
    .sort(byCondition);
}

export function groupBy<T>(items: Iterable<T>, keyOf: (item: T) => string): Map<string, T[]> {
  const groups = new Map<string, T[]>();
  for (const item of items) {
    const key = keyOf(item);
    const group = groups.get(key);
    if (group === undefined) groups.set(key, [item]);
    else group.push(item);
  }
  return groups;
}
