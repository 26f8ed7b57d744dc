import { UPLOAD_DIRECTORY } from "@flotilla/internal/compose";
import { attachmentOf } from "@flotilla/units/internal";
import { instancesOf } from "../units/instances.js";
import { withContainers } from "../units/pods.js";
import { type ParsedUnit, parseUnit } from "../units/unit-models.js";
import type { ClusterView } from "../view/cluster-view.js";

/** The run of every extra instance begins with this. */
export const EXTRA_RUN_PREFIX = "surge-";

/** Names an extra instance, and the run that marks it as one. */
export interface ExtraMark {
  readonly unit: string;
  readonly run: string;
}

/** Returns the marked instance. One that was destroyed, or launched again by a user, is no longer extra. */
export function markedInstance(mark: ExtraMark | undefined, view: ClusterView): string | undefined {
  return mark && view.desired.get(mark.unit)?.value.run === mark.run ? mark.unit : undefined;
}

/** A template has one extra instance, for its rollout, for restarts and moves, or for both. */
export type ExtraReason = "rollout" | "replacement";

/** Returns the mark that a reason has stored, if it still names an extra instance. */
export function markOf(
  template: string,
  reason: ExtraReason,
  view: ClusterView,
): ExtraMark | undefined {
  const mark =
    reason === "rollout"
      ? view.rollouts.get(template)?.value.surge
      : view.records.extraInstance.get(template)?.value;
  return markedInstance(mark, view) === undefined ? undefined : mark;
}

/** Returns the extra instance that a template's rollout runs. */
export function surgeOf(template: string, view: ClusterView): string | undefined {
  return markOf(template, "rollout", view)?.unit;
}

/** Tells whether an instance only serves while others are updated, restarted or moved. */
export function isExtraInstance(unit: string, view: ClusterView): boolean {
  if (!view.desired.get(unit)?.value.run?.startsWith(EXTRA_RUN_PREFIX)) return false;
  const template = unit.replace(/@.*\./, "@.");
  if (surgeOf(template, view) === unit) return true;
  return markOf(template, "replacement", view)?.unit === unit;
}

/** Returns a template's instances without the extra ones. */
export function replicasOf(template: string, view: ClusterView): string[] {
  return instancesOf(template, view).filter((unit) => !isExtraInstance(unit, view));
}

/** Tells whether a template is `start-first`: as its project declares, or else as its last rollout was. */
export function startsFirst(template: string, view: ClusterView): boolean {
  const [declared] = view.constraints.flatMap((rule) => rule.startsFirst?.(template, view) ?? []);
  return declared ?? view.rollouts.get(template)?.value.strategy.surge === true;
}

/** Tells whether an extra instance with this file would lack what a replica has written to an upload. */
export function wouldLackWrites(template: string, content: string, view: ClusterView): boolean {
  if (!content.includes(UPLOAD_DIRECTORY)) return false;
  return replicasOf(template, view).some((unit) => {
    const { model } = parseUnit(unit, content);
    return model && view.constraints.some((rule) => rule.hasWrittenUpload?.(model, view));
  });
}

/** Returns the reason why a file must not run in an extra instance, or undefined if it may. */
export function surgeObstacle({
  model,
  fixedNames: [fixedName] = [],
}: Pick<ParsedUnit, "model" | "fixedNames">): string | undefined {
  if (model === undefined) return "has an invalid file";
  if (model.fleet.global) return "would run on every machine";
  if (model.service?.type === "oneshot") return "would run the job once more";
  if (fixedName !== undefined) return `would need the name ${fixedName}`;
  const ip = attachmentOf(model)?.networks.find((network) => network.ip)?.ip;
  if (ip !== undefined) return `would need the address ${ip}`;
  const volume = withContainers(model)
    .flatMap(({ container }) => [...(container?.volumes ?? []), ...(container?.shares ?? [])])
    .find(({ name, readOnly }) => name !== undefined && !readOnly);
  return volume && `would write to the volume at ${volume.destination}`;
}
