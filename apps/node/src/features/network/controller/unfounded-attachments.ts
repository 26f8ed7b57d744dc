import { attachmentOf } from "@flotilla/units/internal";
import { hasDistantMachine } from "../../../state/membership/distant.js";
import { belongsOn } from "../../../state/placement/belongs-on.js";
import { fileOn } from "../../../state/rollouts/file-on.js";
import type { UnitModels } from "../../../state/units/unit-models.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { declaresNetworks } from "../attachment-policy.js";

/**
 * Returns the keys of distant machines' attachments whose unit has left the machine, or one of their networks.
 * An attachment opens its networks to its machine, so their end must not depend on that machine.
 */
export function unfoundedAttachments(view: ClusterView, models: UnitModels): string[] {
  if (!hasDistantMachine(view) || !view.canReadAll("unit", "schedule", "rollout")) return [];
  return [...view.records.attachment].flatMap(([key, { value }]) => {
    const [unit = "", machine = ""] = key.split("/");
    if (view.machines.get(machine)?.value.distant === undefined) return [];

    const file = fileOn(view, unit, machine);
    const model = file && models.get(unit, file).model;
    // The machine may still run a file that this release cannot parse.
    if (file !== undefined && model === undefined) return [];
    const isFounded =
      model !== undefined &&
      belongsOn(model, machine, view) &&
      declaresNetworks(attachmentOf(model)?.networks ?? [], value);
    return isFounded ? [] : key;
  });
}
