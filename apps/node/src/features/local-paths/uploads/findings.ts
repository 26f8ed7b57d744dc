import { basename, dirname, join } from "node:path";
import type { KnownFinding } from "@flotilla/client";
import { isUploadSource } from "@flotilla/internal/compose";
import { nameOfMachine } from "../../../state/membership/roster.js";
import { modelOf } from "../../../state/placement/ties.js";
import type { FeatureContext } from "../../feature.js";
import { UPLOADS_DIRECTORY } from "../../projects/index.js";
import { UploadCopy } from "./upload-copy.js";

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
