import type { CopyPlan, DeploymentPlan, ServicePlan } from "@flotilla/client";
import type { ProjectPlan } from "@flotilla/deploy";
import { isTimer } from "@flotilla/deploy/internal";
import { composeKeysText } from "@flotilla/internal/compose";
import { printable } from "../../output/printable.js";
import { longTime } from "../../output/times.js";
import { checkpointText, dataRows } from "../checkpoints.js";
import { shownName } from "../deployed.js";
import { protectionRow } from "./protection-rows.js";

/** Formats a plan as aligned lines: verb, object, explanation. */
export function planText(
  plan: ProjectPlan,
  rows: readonly string[][],
  scheduled: readonly string[] = [],
): string {
  const fetched = plan.images.flatMap((image) => image.services);
  const mounted = new Set(plan.binds.map(({ shown }) => shown));
  const above = [
    ...plan.images.map(({ action, reference, services, fallback }) => [
      action,
      reference,
      `for ${services.join(", ")}${fallback === "build" ? "; built if that fails" : ""}`,
    ]),
    ...plan.uploads.filter((origin) => !mounted.has(origin)).map((origin) => ["store", origin, ""]),
    ...rows,
    ...plan.orphans
      .filter(({ remove }) => remove)
      .map(({ service }) => ["remove", service, "orphan"]),
  ];
  const changes = changesText(plan, { above, scheduled, fetched });
  return `Plan for project ${plan.project}:\n${changes}${checkpointText(plan)}`;
}

/** The facts that a command adds to the cluster's plan. */
interface OwnFacts {
  /** Its own rows, which come first. */
  readonly above?: readonly string[][];
  /** The services that run on a schedule. */
  readonly scheduled?: readonly string[];
  /** The services whose images are yet to be built or pulled. */
  readonly fetched?: readonly string[];
}

/** Formats the cluster's plan for an `up` or a rollback. */
export function changesText(
  { services, copy, protection = [] }: Pick<DeploymentPlan, "services" | "copy" | "protection">,
  { above = [], scheduled = [], fetched = [] }: OwnFacts = {},
): string {
  return dataRows([
    ...above,
    ...(copy ? copyRows(copy) : []),
    ...protection.map(protectionRow),
    ...services.map((one) =>
      serviceRow(one, scheduled.includes(one.service), fetched.includes(one.service)),
    ),
  ]);
}

/** Formats the rows that differ from the printed plan, as they do after an image was built. */
export function revisedText(
  printed: ProjectPlan,
  plan: ProjectPlan,
  scheduled: readonly string[] = [],
): string {
  const textOf = (...plans: ServicePlan[]): string =>
    changesText({ services: plans }, { scheduled });
  const known = new Set(printed.services.map((one) => textOf(one)));
  const revised = plan.services.filter((one) => !known.has(textOf(one)));
  const checkpoint = checkpointText(plan) === checkpointText(printed) ? "" : checkpointText(plan);
  const text = textOf(...revised) + checkpoint;
  return text && `The plan now has:\n${text}`;
}

/** Formats the containers that a dry run would change, one line for each action. */
export function containersText({ containers }: Pick<DeploymentPlan, "containers">): string {
  const lines = ["create", "replace", "restart", "start", "stop", "remove"].flatMap((verb) => {
    const names = containers.filter(({ action }) => action === verb).map(shownName);
    return names.length === 0 ? [] : `  ${verb.padEnd(8)} ${printable(names.join(", "))}\n`;
  });
  return lines.length === 0 ? "" : `Containers:\n${lines.join("")}`;
}

/** Returns a service's row. */
function serviceRow(plan: ServicePlan, isScheduled: boolean, mayChange: boolean): string[] {
  const { service, action, changed, instances, add, start, remove, timer, isJob } = plan;
  const count = instances.length;
  const replicas = `${count} ${count === 1 ? "replica" : "replicas"}`;
  if (action === "remove") return [action, service, ""];
  if (plan.unit !== undefined) return unitRow(plan, plan.unit);
  if (action === "schedule") return [action, service, "its timer is set"];
  if (action === "create") {
    if (timer || isScheduled) return [action, service, "job, runs on its schedule"];
    if (instances.some((name) => !name.includes("@"))) return [action, service, "on every machine"];
    if (isJob) return [action, service, "job, runs once"];
    return [action, service, count === 1 ? "" : replicas];
  }
  const surplus = remove.filter((name) => !name.includes("@.") && !isTimer(name)).length;
  const started = isJob ? "the job runs again" : `${start.length} not running`;
  const notes = [
    ...(changed.length > 0 ? [changeText(changed)] : []),
    ...(plan.inPlace && action === "update" ? ["in place, without a restart"] : []),
    ...(plan.recreateReason ? [`recreated, because ${plan.recreateReason}`] : []),
    ...(add.length + surplus > 0 ? [`from ${count - add.length + surplus} to ${replicas}`] : []),
    ...(remove.some(isTimer) ? ["no longer scheduled"] : []),
    ...(action === "restart" ? ["after a dependency"] : []),
    ...(start.length > 0 ? [started] : []),
    ...(mayChange && changed.length === 0 ? ["updated if its image changes"] : []),
  ];
  return [action === "none" ? "keep" : action, service, notes.join("; ") || "unchanged"];
}

/** Returns the row of a folder's unit. */
function unitRow(plan: ServicePlan, unit: string): string[] {
  const { action, changed, start, onDemand, stops, inPlace, recreateReason } = plan;
  const notes = [
    ...(changed.length > 0 ? [`changed: ${changed.join(", ")}`] : []),
    ...(inPlace ? ["in place, without a restart"] : []),
    ...(recreateReason ? [`recreated, because ${recreateReason}`] : []),
    ...(stops ? ["the folder does not start it"] : []),
    ...(onDemand && action === "create" ? ["on demand"] : []),
  ];
  const onlyLoads = onDemand && start.length > 0 && action === "start";
  const verb = action === "none" ? "keep" : action;
  return [onlyLoads ? "load" : verb, unit, notes.join("; ")];
}

function changeText(changed: readonly string[]): string {
  return changed.includes("its pod")
    ? "a service joins or leaves its pod, so all of their containers are recreated"
    : `changed: ${composeKeysText(changed)}`;
}

/** Returns a copy's rows of the plan: verb, object, explanation. */
function copyRows({ from, allowEgress, expiresAt, changes }: CopyPlan): string[][] {
  const egress = allowEgress
    ? ["allow", "egress", `it can reach whatever ${from} can, with the same credentials`]
    : ["block", "egress", "it reaches only its own services; --allow-egress lifts that"];
  return [
    ...changes.map((row) => [...row]),
    egress,
    ...(expiresAt ? [["expire", longTime(expiresAt), "the copy and its data are removed"]] : []),
  ];
}
