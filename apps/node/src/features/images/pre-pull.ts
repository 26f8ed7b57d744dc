import { formatReference, tryParseReference } from "@flotilla/image/reference";
import { withContainers } from "../../state/units/pods.js";
import type { UnitModels } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { copyName } from "./catalog.js";
import type { NamedImage } from "./jobs.js";
import { pinnedImages } from "./pins.js";
import { canRun } from "./replicas.js";

/** An image that a machine must fetch before a rollout stops any unit. */
export interface PrePull {
  readonly machine: string;
  readonly reference: string;
  readonly digest: string;
  /** Why the machine failed to fetch it since the rollout last changed. */
  readonly error: string | undefined;
}

/** Lists the images of a unit file that a machine does not have yet. */
export function missingImages(
  view: ClusterView,
  machine: string,
  content: string,
): Pick<PrePull, "reference" | "digest">[] {
  const images = [...pinnedImages(content)].map(([reference, digest]) => ({ reference, digest }));
  return images.filter(({ digest }) => {
    const copy = view.records.imageCopy.get(copyName(digest, machine))?.value;
    return copy === undefined || copy.error !== undefined;
  });
}

/**
 * Lists the images that the machines of a running rollout's units do not have yet. A leader without
 * the capability `successors` waits until the machines have fetched them unasked.
 */
export function pendingPulls(name: string, view: ClusterView, models: UnitModels): PrePull[] {
  const rollout = view.rollouts.get(name);
  if (rollout?.value.phase !== "running") return [];
  const { hash, contents, units } = rollout.value;
  const content = contents[hash] ?? "";
  const pinned = pinnedImages(content);
  const referencesOf = (unit: string): string[] => {
    if (pinned.size <= 1) return [...pinned.keys()];
    const { model } = models.get(unit, { hash, content });
    return (model ? withContainers(model) : []).flatMap(({ container }) => {
      const image = tryParseReference(container?.image ?? "");
      return image ? formatReference(image) : [];
    });
  };
  const needs = units.flatMap((unit) => referencesOf(unit).map((one) => [unit, one] as const));
  const pending = new Map<string, PrePull>();
  for (const [unit, reference] of needs) {
    const digest = pinned.get(reference);
    if (digest === undefined) continue;
    const platforms = view.records.image.get(digest)?.value.platforms ?? [];
    const scheduled = view.schedule.get(unit)?.value.machine ?? "";
    for (const machine of [scheduled, ...(view.states.get(unit)?.keys() ?? [])]) {
      const record = view.machines.get(machine)?.value;
      if (record === undefined || !canRun(record, platforms)) continue;
      const copy = view.records.imageCopy.get(copyName(digest, machine));
      if (copy !== undefined && copy.value.error === undefined) continue;
      const isNews = copy !== undefined && copy.modRevision > rollout.modRevision;
      const error = isNews ? copy.value.error : undefined;
      pending.set(copyName(digest, machine), { machine, reference, digest, error });
    }
  }
  return [...pending.values()];
}

/** Lists the machines that an update to this image would reach, and that have room for it. */
export function machinesToUpdate({ tags, platforms }: NamedImage, view: ClusterView): string[] {
  const machines = [...view.units].flatMap(([name, { value }]) =>
    tags.some((tag) => value.content.includes(tag) && pinnedImages(value.content).has(tag))
      ? [...(view.states.get(name)?.keys() ?? [])]
      : [],
  );
  return [...new Set(machines)].filter((id) => {
    const machine = view.machines.get(id)?.value;
    return machine !== undefined && machine.disk !== "full" && canRun(machine, platforms);
  });
}
