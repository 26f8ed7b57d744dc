import type { KnownFinding, VolumeInfo } from "@flotilla/client";
import { machineDown, unitDown } from "@flotilla/client/internal";
import type { UnitModel } from "@flotilla/units";
import { nameOfMachine } from "../../state/membership/roster.js";
import { tieOf } from "../../state/placement/ties.js";
import {
  allModels,
  findVolume,
  listVolumes,
  missingHint,
  newerOrphan,
  newerOrphanHint,
} from "./catalog.js";
import type { VolumeContext } from "./context.js";
import { keptCopies } from "./copies.js";
import type { LocalVolumes } from "./local-volumes.js";
import { holderText, lostWriteFindings, readingHint } from "./lost-writes.js";
import { hasFinished, startOfMove } from "./move-group.js";
import { activeMove } from "./placement.js";
import { type AdviceContext, homesOf, recoveryHint } from "./recovery-hint.js";
import { replicaFindings } from "./replica-findings.js";

/** Finds units that wait for their data, failed moves, lost writes and orphaned copies. */
export function clusterFindings(context: VolumeContext & AdviceContext): KnownFinding[] {
  const { view } = context;
  const findings: KnownFinding[] = [];
  for (const model of allModels(context)) {
    if ((view.desired.get(model.name.name)?.value.state ?? "inactive") === "inactive") continue;
    findings.push(...tieFindings(model, context));
  }
  for (const { value: move } of view.records.volumeMove.values()) {
    if (move.failure === undefined) continue;
    findings.push({
      severity: "warning",
      code: "volume-move-failed",
      where: move.volumes[0]?.name ?? move.units[0] ?? "cluster",
      what: `the move to ${nameOfMachine(view, move.to)} failed: ${move.failure.reason}`,
      hint: "the data is where it was; fix the cause and repeat the command",
    });
  }
  const volumes = listVolumes(context);
  return [
    ...findings,
    ...replicaFindings(context),
    ...lostWriteFindings(view, volumes),
    ...orphanFindings(volumes),
  ];
}

/** Reports each orphaned copy. While the copy in effect is unavailable, one of them may be the way out. */
function orphanFindings(volumes: readonly VolumeInfo[]): KnownFinding[] {
  return volumes.flatMap((volume): KnownFinding[] => {
    const { name, id, state, anonymous, machineUp, machineName } = volume;
    if (state !== "orphaned" || !machineUp) return [];
    const isBusy = (one: VolumeInfo): boolean =>
      one.state === "moving" || (one.state === "ready" && !one.machineUp);
    if (volumes.some((one) => one.name === name && isBusy(one))) return [];
    const finding = { severity: "warning", code: "volume-orphaned", where: name, key: id } as const;
    if (volume.lostWritesAfter !== undefined) {
      const hint = `${readingHint(volume)}; afterwards, flotilla volume rm ${name}@${id} deletes it`;
      return [{ ...finding, what: holderText(volume, volume.lostWritesAfter), hint }];
    }

    const isNewer = newerOrphan(volumes, name) === volume;
    const what = `${machineName} has a ${isNewer ? "newer " : ""}copy that no container uses`;
    const use = anonymous
      ? ""
      : `; flotilla volume move ${name}@${id} ${machineName} uses it instead`;
    const hint = isNewer
      ? newerOrphanHint(volume)
      : `flotilla volume rm ${name}@${id} deletes it${use}`;
    return [{ ...finding, what, hint }];
  });
}

function tieFindings(model: UnitModel, context: AdviceContext): KnownFinding[] {
  const { view } = context;
  const where = model.name.name;
  const tie = tieOf(model, view);
  if (tie === undefined || view.machines.has(tie.machine ?? "")) return [];
  const group = startOfMove(context, model);
  // Other features hold units back too, for reasons of their own.
  const homes = new Set(homesOf(context, group));
  if (activeMove(view, group) || (tie.machine === undefined && homes.size < 2)) return [];
  // A move may have parted the data of a finished container. That matters only once it is started.
  if (tie.machine === undefined && hasFinished(context, model)) return [];
  const hint = recoveryHint(context, group);
  if (tie.machine === undefined) {
    return [{ severity: "error", code: "data-split", where, what: tie.reason, hint }];
  }
  const what = `it waits: ${tie.reason}, which is down`;
  const causedBy = [machineDown(nameOfMachine(view, tie.machine))];
  const explains = [unitDown(where)];
  return [{ severity: "error", code: "data-machine-down", where, what, hint, causedBy, explains }];
}

/** Finds volumes that this machine has reported and no longer has. */
export async function machineFindings(
  context: VolumeContext,
  { disk }: LocalVolumes,
): Promise<KnownFinding[]> {
  const { view, machineId } = context;
  const findings: KnownFinding[] = [];
  for (const copy of keptCopies(view)) {
    if (copy.machine !== machineId || (await disk.has(copy))) continue;
    // A pool that cannot be mounted has its own finding.
    if (copy.snapshots && disk.pool.exists && !disk.pool.isOpen) continue;
    // The advice for a missing volume would destroy the copy that is in effect.
    const home = view.records.volume.get(copy.name)?.value;
    if (home !== undefined && home.id !== copy.id) continue;
    // The user may delete a directory that no unit mounts, as that of a removed application.
    if (copy.path !== undefined && findVolume(context, copy.name, machineId)?.units.length === 0)
      continue;
    findings.push({
      severity: "error",
      code: "volume-missing",
      where: copy.name,
      what: `its data is missing from ${copy.path ?? disk.pathOf(copy)} on ${nameOfMachine(view, machineId)}`,
      hint: missingHint(context, copy.name),
    });
  }
  return findings;
}
