import { type ServicePlan, splitPins } from "@flotilla/client";
import { parseUnitFile } from "@flotilla/units";
import { NodeError } from "../../../errors.js";
import { parseUnit } from "../../../state/unit-models.js";
import { RECREATE_MARK, versionOf } from "../../projects/index.js";
import type { ProjectUnit } from "./project-reader.js";
import { hasStatus, isDown, type ProjectState } from "./project-state.js";
import type { Member, Wanted } from "./wanted.js";

/** The facts about a service that do not follow from its units. */
export interface Circumstances {
  /** One of the services in its `restartsAfter` changes. */
  readonly restart: boolean;
  /** Its containers are removed first, because it joins or leaves a pod. */
  readonly isRegrouped: boolean;
  /** Services in its pod that may stay down. */
  readonly inactive: readonly string[];
}

/** Stands in a plan for the changed keys of a service that is recreated without any. */
export const FORCED = "--force-recreate";

/** Stands among the changed keys of a service if it or another one joins or leaves its pod. */
const REGROUPED = "its pod";

/** Gives a file a new hash. A container keeps its own files while its unit file is unchanged. */
export function withRecreateMark(content: string, id: string): string {
  return `# Recreated ${id}\n${content}`;
}

/** Compares a service with the units that it has. */
export function compareService(
  wanted: Wanted,
  state: ProjectState,
  circumstances: Circumstances,
): ServicePlan {
  const { timer, service } = wanted;
  const units = state.units.filter(
    (one) => one.service === service && !one.pod && one.role !== "extra" && one.role !== "one-off",
  );
  if (timer === undefined) return compareUnits(wanted, units, state, circumstances);
  const stored = units.find(({ name }) => name === timer.unit);
  const others = units.filter((one) => one !== stored);
  // Only the timer starts the job, so nothing is started, restarted or rolled out.
  const plan = {
    ...compareUnits(wanted, others, state, { ...circumstances, restart: false }),
    start: [],
  };
  if (plan.action === "update") return { ...plan, action: "replace" };
  if (plan.action !== "start" && plan.action !== "none") return plan;
  const isSet =
    stored !== undefined &&
    (stored.desired === "launched" || wanted.desired !== undefined) &&
    splitPins(stored.content).source === splitPins(timer.content).source;
  return { ...plan, action: isSet ? "none" : "schedule" };
}

function compareUnits(
  wanted: Wanted,
  units: readonly ProjectUnit[],
  state: ProjectState,
  { restart, isRegrouped, inactive }: Circumstances,
): ServicePlan {
  const { service, unit, instances, recreate, isRestored } = wanted;
  const own = units.find(({ name }) => name === unit);
  const kept = units.filter(({ name }) => instances.includes(name));
  const add = instances.filter((name) => !kept.some((one) => one.name === name));
  const remove = units.filter((one) => one !== own && !kept.includes(one)).map(({ name }) => name);
  const hasDownContainer = ({ name }: ProjectUnit): boolean =>
    state.units.some((one) => one.pod === name && !inactive.includes(one.service) && isDown(one));
  const isDue = (one: ProjectUnit): boolean =>
    isDown(one) || hasDownContainer(one) || (!!wanted.rerun && hasStatus(one, "completed"));
  // A checkpoint knows which containers ran with its data.
  const start = wanted.desired ? [] : kept.filter(isDue).map(({ name }) => name);
  const plan = { service, changed: [], instances, add, start, remove, replace: [] };
  if (own === undefined && kept.length === 0) {
    if (isRegrouped) return { ...plan, changed: [REGROUPED], action: "replace" };
    if (remove.length > 0) return { ...plan, changed: ["its mode"], action: "replace" };
    return { ...plan, action: "create" };
  }
  const keysOf = (content: string): string[] => changedKeys(wanted, content, state);
  const differing = keysOf((own ?? kept[0])?.content ?? "");
  if (recreate === "never" && add.length > 0 && kept.length > 0 && differing.length > 0) {
    const message = `cannot add replicas of ${service} without recreating the others: it has changed (${differing.join(", ")})`;
    throw new NodeError("project-conflict", message, {
      hint: "leave out --no-recreate; deploy.update_config.order: start-first updates it without downtime",
    });
  }
  // A service without containers has none to keep.
  const isKept = recreate === "never" && (kept.length > 0 || add.length === 0);
  const changed = isKept ? [] : differing;
  const incoming = state.incomingFile(unit);
  const isMixed =
    kept.some(({ hash }) => hash !== own?.hash) || (incoming && keysOf(incoming).length > 0);
  if (changed.length === 0 && isMixed && recreate !== "never") {
    changed.push("the version that replicas run");
  }
  if (changed.length === 0 && recreate === "always") changed.push(FORCED);
  if (changed.length > 0) {
    // An update that stopped halfway has given some instances the file already.
    const needsFile = ({ content }: ProjectUnit): boolean =>
      recreate === "always" ||
      (!isRestored && RECREATE_MARK.test(content)) ||
      keysOf(content).length > 0;
    // A replica that is briefly down still has a version that is worth returning to.
    const works = kept.some((one) => isWorking(one, state));
    const replace = kept.filter(needsFile).map(({ name }) => name);
    // A rollback does not wait for an update that hangs: its rollout reverts that one.
    const isRolled = (works && own !== undefined) || (isRestored && incoming !== undefined);
    const action = isRolled ? "update" : "replace";
    return { ...plan, changed, replace, action };
  }
  if (restart && kept.length > start.length) return { ...plan, action: "restart" };
  if (add.length + remove.length > 0) return { ...plan, action: "scale" };
  return { ...plan, action: start.length > 0 ? "start" : "none" };
}

/** A pod's own process keeps running while its containers are stopped. */
function isWorking(unit: ProjectUnit, state: ProjectState): boolean {
  if (!hasStatus(unit, "running", "healthy", "completed", "starting")) return false;
  return unit.role !== "pod" || state.units.some((one) => one.pod === unit.name && !isDown(one));
}

function changedKeys(wanted: Wanted, stored: string, state: ProjectState): string[] {
  const { isRestored } = wanted;
  if (isRestored && versionOf(stored) === versionOf(wanted.content)) return [];
  const [before, after] = [stored, wanted.content].map((content) =>
    splitPins(content.replace(RECREATE_MARK, "")),
  ) as [ReturnType<typeof splitPins>, ReturnType<typeof splitPins>];
  const digests = isRestored
    ? Object.entries(after.pins).flatMap(([key, pin]) => (key.startsWith("image:") ? pin : []))
    : wanted.members.flatMap(({ model }) => state.digestOf(model.container?.image ?? "") ?? []);
  const hasMoved = digests.some((digest) => !Object.values(before.pins).includes(digest));
  const keys = new Set(hasMoved ? ["Image"] : []);
  if (before.source === after.source && !isRestored) return [...keys];
  if (hasOtherMembers(wanted, stored)) return [REGROUPED];
  const [had, gets] = [valuesByKey(before.source), valuesByKey(after.source)];
  for (const key of [...gets.keys(), ...had.keys()]) {
    if (had.get(key) !== gets.get(key)) keys.add(key);
  }
  return keys.size === 0 ? ["layout"] : [...keys];
}

function hasOtherMembers({ unit, model, members }: Wanted, stored: string): boolean {
  if (model.pod === undefined) return false;
  const before = parseUnit(unit, stored).model?.pod?.containers ?? [];
  const isKept = ({ unit }: Member): boolean => before.some((one) => one.model.name.name === unit);
  return before.length !== members.length || !members.every(isKept);
}

function valuesByKey(content: string): Map<string, string> {
  const values = new Map<string, string>();
  for (const { key: written, value } of parseUnitFile(content).assignments) {
    const key = written === "Secret" && value.endsWith("=variables") ? "Environment" : written;
    values.set(key, `${values.get(key) ?? ""}\n${value}`);
  }
  return values;
}
