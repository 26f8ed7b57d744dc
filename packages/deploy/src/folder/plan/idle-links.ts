/** Warns of the dependencies that will do nothing, because no folder starts or places the other unit. */

import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import type { Client, DesiredState } from "@flotilla/client";
import { harmless } from "@flotilla/client/internal";
import {
  containerNameOf,
  formatDiagnostic,
  isValidUnitName,
  parseUnitFile,
  parseUnitName,
  serviceNameOf,
} from "@flotilla/units";
import { podContainerFiles, podNameOf } from "@flotilla/units/internal";
import type { DeployContext } from "../../context.js";
import type { UnitArgument } from "../../unit-files/unit-argument.js";
import { Draft } from "../compiler/draft.js";
import { HANDLERS, INSTALLS, linksOf } from "../compiler/links.js";
import { splitInstance, withInstance } from "../compiler/sources.js";
import { asDeployed, type DeployedUnit, findVisibleUnit, SECTION } from "./deployed.js";

/** The options of {@link warnOfIdleLinks}. */
export interface LinkOptions {
  /** The units to which every link works. */
  readonly settled?: ReadonlySet<string>;
  /** The units are only submitted. The others may yet follow, but a timer can already run these. */
  readonly onlyHandlers?: boolean;
  /** The state that the units are going to have, if the cluster does not show it yet. */
  readonly planned?: DesiredState;
}

/** Across machines, these links still wait for a unit that is launched. */
const STARTING = ["Wants", "Requires"];
const CHECKED = [
  ...STARTING,
  ...HANDLERS,
  ...Object.keys(INSTALLS),
  ...["BindsTo", "Upholds", "PartOf", "PropagatesStopTo", "StopPropagatedFrom"],
];

type OtherUnit = Pick<DeployedUnit, "desired" | "draft">;
type Find = (name: string) => Promise<OtherUnit | undefined>;

/** Warns of each line that has no effect. Of a template's instances, one stands for all. */
export async function warnOfIdleLinks(
  { api, warn }: Pick<DeployContext, "api" | "warn">,
  drafts: readonly Draft[],
  { settled, onlyHandlers, planned }: LinkOptions = {},
): Promise<void> {
  const find = finder(api, planned ? drafts.map((draft) => ({ desired: planned, draft })) : []);
  const kinds = onlyHandlers ? HANDLERS : CHECKED;
  const units = drafts.filter(({ name }) => !name.isTemplate);
  const samples = new Map(units.map((draft) => [splitInstance(draft.name.name)[0], draft]));

  for (const draft of samples.values()) {
    for (const { kind, unit, line } of linksOf(draft)) {
      const other = serviceNameOf(unit);
      if (!line || !kinds.includes(kind) || settled?.has(other) || !isValidUnitName(other))
        continue;
      const problem = await problemOf(api, find, { draft, kind, other });
      if (problem === undefined) continue;

      const [message, fix] = problem;
      const hint = `${fix}, or start a folder that has both: flotilla start DIRECTORY/`;
      const place = draft.placeOf(line);
      const text = formatDiagnostic({
        severity: "warning",
        code: "no-effect",
        message,
        hint,
        ...place,
      });
      warn({ code: "unit-file", message: harmless(text) });
    }
  }
}

async function problemOf(
  api: Client,
  find: Find,
  { draft, kind, other }: { readonly draft: Draft; readonly kind: string; readonly other: string },
): Promise<readonly [message: string, fix: string] | undefined> {
  const found = await find(other);
  const isStarting = STARTING.includes(kind);
  const tie = `MachineOf=${draft.name.name}`;

  if (found === undefined || found.desired === "inactive") {
    // Any other name may be a unit of the machine's own systemd.
    const [template] = splitInstance(other);
    const isOurs = found ?? (await find(template)) ?? hasLocalFile(draft, [other, template]);
    if (!isOurs && !HANDLERS.includes(kind)) return undefined;
    return isStarting
      ? [`${kind}=${other} does not start that unit, because it is not loaded.`, "Start it too"]
      : [`${kind}=${other} has no effect, because that unit is not loaded.`, `Load it with ${tie}`];
  }

  if (isStarting && found.desired === "launched") return undefined;
  if (found.draft.model()?.fleet.global) return undefined;
  if ([draft, found.draft].some(({ name }) => name.type === "timer")) {
    const message = `${kind}=${other} has no effect, because a timer is on no machine.`;
    return [message, "Start and stop each of them"];
  }
  const [own, theirs] = [await leadersOf(draft, find), await leadersOf(found.draft, find)];
  const areTied = [...own].some((name) => theirs.has(name));
  if (areTied || (await api.machines()).length === 1) return undefined;
  return [`${kind}=${other} works only while both are on one machine.`, `Give that unit ${tie}`];
}

/** Returns a unit's name, and those of the units whose machine it follows. */
async function leadersOf(draft: Draft, find: Find): Promise<Set<string>> {
  const names = new Set([draft.name.name]);
  // The iteration also visits the entries that it adds.
  for (const name of names) {
    const unit = name === draft.name.name ? draft : (await find(name))?.draft;
    if (unit === undefined) continue;
    const triggered = linksOf(unit).flatMap((link) => (link.kind === "Triggers" ? link.unit : []));
    const leaders = [...(unit.model()?.fleet.machineOf ?? []), ...triggered];
    for (const leader of leaders.filter((one) => isValidUnitName(one))) names.add(leader);
  }
  return names;
}

function hasLocalFile({ path }: Draft, units: readonly string[]): boolean {
  return units
    .flatMap((unit) => [unit, containerNameOf(unit), podNameOf(unit)])
    .some((file) => file !== undefined && existsSync(join(dirname(path), file)));
}

/** Returns a function that asks the cluster once for each unit. */
function finder(api: Client, planned: readonly OtherUnit[]): Find {
  const known = new Map<string, OtherUnit | undefined>(
    planned.map((unit) => [unit.draft.name.name, unit]),
  );
  return async (name) => {
    if (!known.has(name)) {
      const unit = await findVisibleUnit(api, name);
      known.set(name, unit && asDeployed(unit));
    }
    return known.get(name);
  };
}

/** Returns the files of a unit that is started singly: its own, and those of a pod's containers. */
export function singleDrafts({ name, path }: UnitArgument, content: string): Draft[] {
  const file = parseUnitFile(content, { file: path });
  if (file.values(SECTION, "Name").length > 0) return [];

  const containers = podContainerFiles(file).map((container) => {
    const unit = withInstance(serviceNameOf(container.file), name.instance ?? "");
    const own = parseUnitFile(container.content, { file: join(dirname(path), container.file) });
    return new Draft(parseUnitName(unit), [own]);
  });
  return [new Draft(name, [file]), ...containers];
}
