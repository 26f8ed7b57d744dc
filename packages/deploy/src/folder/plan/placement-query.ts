/**
 * Asks where a folder's containers and their new volumes can be. The cluster answers that only for the units
 * of a project, so each question is a small unit with the container's mounts and its group's placement rules.
 * It is never stored.
 */
import type { MachineInfo } from "@flotilla/client";
import { type HostTie, linesOf, type PlannedMount, volumeLine } from "@flotilla/compose/internal";
import { labelOf } from "@flotilla/internal/node";
import { quoteWord } from "@flotilla/units";
import type { PlacementUnit } from "../../data/eligibility.js";
import { draftsOf } from "../compiler/folder.js";
import { type Group, modelOf, requirementsOf, volumesOf } from "../compiler/groups.js";
import type { Deployed } from "./deployed.js";
import type { PathService } from "./path-users.js";

/** The facts about the cluster that restrict where a group can run. */
export interface Places {
  readonly machines: readonly MachineInfo[];
  readonly deployed: Deployed;
}

/** The things that keep a service's containers with other units of the folder. */
export interface GroupTies {
  /** Names its group, if that has other units. */
  readonly group: string | undefined;
  /** The named volumes of the group. */
  readonly volumes: readonly string[];
}

/** Returns a service's ties. One that runs on several machines has none. */
export function groupTiesOf({ placed, placement }: PathService): GroupTies {
  if (placement !== "any" || placed.draft.name.isTemplate) return { group: undefined, volumes: [] };

  const drafts = placed.group.flatMap(draftsOf);
  const group = drafts.length > 1 ? `group.${labelOf(drafts[0]!.name.name)}` : undefined;
  return { group, volumes: [...new Set(drafts.flatMap(volumesOf))] };
}

/** Returns the question about one service. */
export function placementQuery(
  folder: string,
  service: PathService,
  planned: GroupTies & { readonly mounts: readonly PlannedMount[]; readonly hostTie: HostTie },
  places: Places,
): PlacementUnit {
  const { name, placed, placement, replicas } = service;
  const { mounts, hostTie, group, volumes } = planned;
  const isGlobal = placement === "global";
  const stem = `${folder}-${name}${isGlobal ? "" : "@"}`;

  // The cluster keeps volumes together if their users share another. The group's name serves as that one.
  const shared = group === undefined ? volumes : [...volumes, group];
  const mountLines = [
    ...mounts.flatMap(linesOf),
    ...shared.map((volume) => volumeLine(volume, { target: `/.group/${volume}`, readOnly: false })),
  ];

  const lines = ["[Container]", "Image=localhost/placement-query", "Network=none"];
  for (const { section, key, value } of mountLines) lines.push(`[${section}]`, `${key}=${value}`);

  lines.push("[X-Fleet]");
  for (const [key, values] of metadataOf(placed.group, places)) {
    for (const value of values) lines.push(`MachineMetadata=${quoteWord(`${key}=${value}`)}`);
  }
  if (isGlobal) lines.push("Global=true");
  if (placement === "apart") lines.push(`Conflicts=${stem}*.service`);
  if (hostTie.sticky !== undefined) lines.push("[X-Flotilla]", `Sticky=${hostTie.sticky}`);

  lines.push("[X-Compose]", `Project=${folder}`, `Service=${name}`);
  if (hostTie.home !== undefined) lines.push(`Home=${hostTie.home}`);

  const numbers = isGlobal ? [""] : Array.from({ length: replicas }, (_, index) => index + 1);
  return {
    unit: `${stem}.service`,
    content: `${lines.join("\n")}\n`,
    instances: numbers.map((number) => `${stem}${number}.service`),
    services: [name],
  };
}

/** Returns the metadata of the machines that can run a whole group. */
function metadataOf(group: Group, { machines, deployed }: Places): Map<string, string[]> {
  const fullId = (id: string): string => machines.find((one) => one.id.startsWith(id))?.id ?? id;
  const metadata = new Map<string, string[]>();
  for (const unit of group) {
    const requirements = requirementsOf(modelOf(unit));
    const { draft, target } = deployed.get(unit.name.name) ?? {};
    if (target && draft?.model()?.flotilla.sticky) requirements.set("flotilla.machine", [target]);

    for (const [key, given] of requirements) {
      const values = key === "flotilla.machine" ? given.map(fullId) : given;
      const common = values.filter((value) => metadata.get(key)?.includes(value) ?? true);
      metadata.set(key, common);
    }
  }
  return metadata;
}
