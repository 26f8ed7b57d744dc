import { UPLOAD_DIRECTORY } from "@flotilla/internal/compose";
import { attachmentOf } from "@flotilla/units/internal";
import type { UnitRecord } from "../records.js";
import { instancesOf } from "../units/instances.js";
import { withContainers } from "../units/pods.js";
import { type ParsedUnit, parseUnit } from "../units/unit-models.js";
import type { ClusterView } from "../view/cluster-view.js";
import { isActive } from "./rollout-history.js";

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

/** Returns the mark that a leader of 0.7.0 has stored in a rollout, until a later leader takes it over. */
export function formerMarkOf(template: string, view: ClusterView): ExtraMark | undefined {
  return view.rollouts.get(template)?.value.surge;
}

/** Returns the file with which a template's rollout needs an extra instance, if it does. */
export function extraFileOfRollout(template: string, view: ClusterView): UnitRecord | undefined {
  const rollout = view.rollouts.get(template)?.value;
  if (rollout?.extraHash === undefined || !isActive(rollout)) return undefined;
  return { hash: rollout.extraHash, content: rollout.contents[rollout.extraHash] ?? "" };
}

/** Returns a template's extra instance if it has the file that its rollout needs. */
export function surgeOf(template: string, view: ClusterView): string | undefined {
  const former = markedInstance(formerMarkOf(template, view), view);
  const unit = markedInstance(view.records.extraInstance.get(template)?.value, view);
  if (former !== undefined || unit === undefined) return former;
  const file = extraFileOfRollout(template, view);
  return file !== undefined && view.units.get(unit)?.value.hash === file.hash ? unit : undefined;
}

/** Tells whether an instance only serves while others are updated, restarted or moved. */
export function isExtraInstance(unit: string, view: ClusterView): boolean {
  if (!view.desired.get(unit)?.value.run?.startsWith(EXTRA_RUN_PREFIX)) return false;
  const template = unit.replace(/@.*\./, "@.");
  const marks = [view.records.extraInstance.get(template)?.value, formerMarkOf(template, view)];
  return marks.some((mark) => markedInstance(mark, view) === unit);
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
