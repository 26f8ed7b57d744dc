import { basename, dirname, join } from "node:path";
import type { KnownFinding } from "@flotilla/client";
import { isUploadSource } from "@flotilla/internal/compose";
import { nameOfMachine } from "../../../state/membership/roster.js";
import { modelOf } from "../../../state/placement/ties.js";
import { instancesOf } from "../../../state/units/instances.js";
import type { FeatureContext } from "../../feature.js";
import { UPLOADS_DIRECTORY } from "../../projects/index.js";
import { writtenUploads } from "../../volumes/index.js";
import { UploadCopy } from "./upload-copy.js";

/** Finds the writes to uploads that a service no longer sees, because their container has moved or is gone. */
export function leftWriteFindings({
  view,
  models,
}: Pick<FeatureContext, "view" | "models">): KnownFinding[] {
  return writtenUploads(view).flatMap(({ unit, machine, directory }): KnownFinding[] => {
    const model = modelOf(unit, view, models);
    const pod = model?.container?.pod?.unit;
    const whole = pod === undefined ? model : modelOf(pod, view, models);
    if (!view.machines.has(machine) || whole?.flotilla.sticky === false) return [];

    const home = (view.records.sticky.get(unit) ?? view.schedule.get(unit))?.value.machine;
    const hasMoved = model !== undefined && home !== undefined && home !== machine;
    // An extra instance or a removed replica has served the same clients as those that remain.
    const [sibling] = model ? [] : instancesOf(unit.replace(/@.*\./, "@."), view);
    const isMissed = sibling && modelOf(sibling, view, models)?.flotilla.sticky !== false;
    if (!hasMoved && !isMissed) return [];
    return [
      {
        severity: "warning",
        code: "writes-in-hidden-copy",
        where: sibling ?? unit,
        key: `${directory} ${machine}`,
        what: `${hasMoved ? "it" : unit} has left writes to an upload on ${nameOfMachine(view, machine)}`,
        hint: `they are in ${directory}/content there; copy any that the service lacks into its container, then delete ${directory}`,
      },
    ];
  });
}

/** Finds the files of this machine's containers that another version of an upload has replaced. */
export async function replacedFileFindings({
  view,
  models,
  machineId,
}: FeatureContext): Promise<KnownFinding[]> {
  const findings: KnownFinding[] = [];
  for (const unit of view.scheduledOn(machineId).keys()) {
    const binds = modelOf(unit, view, models)?.container?.binds ?? [];
    for (const { source, destination, readOnly } of binds) {
      if (readOnly || !isUploadSource(source)) continue;
      const copy = new UploadCopy(join(UPLOADS_DIRECTORY, basename(dirname(source))));
      for (const directory of await copy.replaced()) {
        findings.push({
          severity: "warning",
          code: "writes-in-hidden-copy",
          where: unit,
          key: directory,
          what: `an upload has replaced files that it had changed at ${destination}`,
          hint: `they are in ${directory} on ${nameOfMachine(view, machineId)}; copy those that you need, then delete that directory`,
        });
      }
    }
  }
  return findings;
}
