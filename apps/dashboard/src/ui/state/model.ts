import type { ContainerStatus, UnitInfo, UnitStateInfo } from "@flotilla/client";
import { containerStatus, runStatus } from "@flotilla/client/status";

export type Tone = "good" | "busy" | "bad" | "idle";

/** A unit's condition in one or two words, and the reason if it is not running. */
export interface Condition {
  readonly tone: Tone;
  readonly label: string;
  readonly detail?: string;
}

/** A unit joined with its states on machines. */
export interface Unit extends UnitInfo {
  readonly states: readonly UnitStateInfo[];
  readonly condition: Condition;
  /** The template of an instance, such as `web@.service`. */
  readonly template: string | undefined;
}

/** The units of a Compose project, the instances of a template, or one unit. */
export interface Application {
  readonly name: string;
  readonly kind: "project" | "template" | "unit";
  readonly units: readonly Unit[];
  readonly condition: Condition;
}

/** A service of a Compose project. */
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

export function stateCondition(state: UnitStateInfo, unit: UnitInfo): Condition {
  // A socket or a timer may have started a unit that is not launched.
  const label = state.active === "inactive" ? containerStatus(unit, state) : runStatus(state);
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

function conditionOf(unit: UnitInfo, states: readonly UnitStateInfo[]): Condition {
  if (isTemplate(unit.name) && unit.desired !== "launched")
    return { tone: "idle", label: "template" };
  if (unit.unplaced !== undefined && !unit.finished)
    return { tone: "bad", label: "unplaced", detail: unit.unplaced };
  const [worst] = (unit.finished ? [] : states)
    .map((state) => stateCondition(state, unit))
    .sort((a, b) => SEVERITY[a.tone] - SEVERITY[b.tone]);
  const label = containerStatus(unit, undefined);
  return worst ?? { tone: TONES[label], label };
}

/** `awaits` has the reasons why units wait, by name. */
export function joinUnits(
  units: readonly UnitInfo[],
  states: readonly UnitStateInfo[],
  awaits: ReadonlyMap<string, string> = new Map(),
): Unit[] {
  const statesOf = groupBy(states, ({ name }) => name);
  return units
    .map((unit) => {
      const own = statesOf.get(unit.name) ?? [];
      const reason = awaits.get(unit.name);
      const condition = {
        ...conditionOf(unit, own),
        ...(reason && { detail: reason.replace(/^it /, "It ") }),
      };
      return { ...unit, states: own, condition, template: templateOf(unit.name) };
    })
    .sort(byCondition);
}

/** Sums up units as "2/3 running". Completed units do not count, and stopped ones are added. */
export function summarize(units: readonly Unit[]): Condition {
  const tones = units.map(({ condition }) => condition.tone).filter((tone) => tone !== "idle");
  if (tones.length === 0) {
    const isDone = units.length > 0 && units.every(({ finished }) => finished);
    return { tone: "idle", label: isDone ? "completed" : "stopped" };
  }
  const running = tones.filter((tone) => tone === "good").length;
  const tone = tones.includes("bad") ? "bad" : running < tones.length ? "busy" : "good";
  const stopped = units.filter(({ condition }) => condition.label === "stopped").length;
  const rest = stopped > 0 ? `, ${stopped} stopped` : "";
  return { tone, label: `${running}/${tones.length} running${rest}` };
}

/** Groups units by project, or else by template. `projects` are listed even if they have no unit. */
export function groupApplications(
  units: readonly Unit[],
  projects: readonly string[] = [],
): Application[] {
  const groups = groupBy(units, ({ compose, template, name }) =>
    compose ? `/${compose.project}` : (template ?? name),
  );
  for (const name of projects) if (!groups.has(`/${name}`)) groups.set(`/${name}`, []);
  return [...groups]
    .map(([key, members]): Application => {
      const kind = key.startsWith("/") ? "project" : isTemplate(key) ? "template" : "unit";
      const instances = members.filter(({ name }) => !isTemplate(name));
      const condition = kind === "unit" ? members[0]!.condition : summarize(instances);
      return { name: kind === "project" ? key.slice(1) : key, kind, units: instances, condition };
    })
    .sort(byCondition);
}

/** Groups the units of one project by service. */
export function groupServices(members: readonly Unit[]): Service[] {
  return [...groupBy(members, ({ compose }) => compose?.service ?? "")]
    .map(([name, own]): Service => {
      // A service may also have a timer, a pod and one-off containers.
      const stem = `${own[0]!.compose?.project}-${name}`;
      const isMain = (unit: string): boolean => [`${stem}@`, stem].includes(shortName(unit));
      const replicas = own.filter(
        (unit) => isMain(unit.template ?? unit.name) && !isTemplate(unit.name),
      );
      const main = own.find((unit) => isMain(unit.name)) ?? own[0]!;
      const units = own.filter((unit) => !isTemplate(unit.name));
      return { name, main, units, condition: summarize(replicas.length > 0 ? replicas : units) };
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
