import { join } from "node:path";
import type { KnownFinding } from "@flotilla/client";
import { shellWord } from "@flotilla/internal";
import { labelOf } from "@flotilla/internal/node";
import { parseUnitName } from "@flotilla/units";
import { nearMachines } from "../../state/membership/distant.js";
import { nameOfMachine } from "../../state/membership/roster.js";
import { modelOf } from "../../state/placement/ties.js";
import type { FeatureContext } from "../feature.js";
import { UPLOADS_DIRECTORY } from "../projects/index.js";
import { entriesOf } from "../volumes/index.js";
import { containersInPlace, type MountInPlace, sourceOf } from "./in-place.js";
import { UploadCopy } from "./uploads/upload-copy.js";

/** The settings and the command that a hint names. */
interface Terms {
  readonly binds: string;
  readonly machine: string;
  readonly deploy: string;
}

const COMPOSE_TERMS: Terms = {
  binds: "in x-flotilla.binds",
  machine: "x-flotilla.machine: ",
  deploy: "flotilla compose up",
};
const FOLDER_TERMS: Terms = {
  binds: "with Bind= in [X-Folder]",
  machine: "Machine=",
  deploy: "flotilla deploy on the folder",
};

/** Names the services that a path in place keeps on one machine, if the cluster has others for them. */
export function tieFindings({ view, models }: FeatureContext): KnownFinding[] {
  if (nearMachines(view).length < 2) return [];
  const findings = new Map<string, KnownFinding>();
  for (const machine of view.machines.keys()) {
    const machineName = nameOfMachine(view, machine);
    for (const { unit, isOfFolder, model, mounts } of containersInPlace(view, models, machine)) {
      // A service that names its machine is there on purpose. A pod does so for its containers.
      const pod = model.container?.pod?.unit;
      const placed = pod === undefined ? model : modelOf(pod, view, models);
      if (placed?.flotilla.machines?.length === 1) continue;

      const where = parseUnitName(unit).template ?? unit;
      const consequence = mounts.some(({ volume }) => volume !== undefined)
        ? "it cannot run on another machine"
        : "another machine would give it an old copy";
      const terms = isOfFolder ? FOLDER_TERMS : COMPOSE_TERMS;
      findings.set(where, {
        severity: "warning",
        code: "path-ties-service",
        where,
        what: `it mounts ${pathsOf(mounts).join(", ")} of ${machineName} in place, so ${consequence}`,
        hint: `${howToFree(mounts, terms)}; to accept this, set ${terms.machine}${machineName}`,
      });
    }
  }
  return [...findings.values()];
}

function howToFree(mounts: readonly MountInPlace[], { binds, deploy }: Terms): string {
  const written = pathsOf(mounts.filter(({ readOnly }) => !readOnly));
  const read = pathsOf(mounts).filter((path) => !written.includes(path));
  const steps = [];
  if (read.length > 0) steps.push(`set ${read.join(", ")} to upload ${binds}`);
  if (written.length > 0) {
    const choices = "to upload if it is configuration, or else to pin with a standby";
    steps.push(`set ${written.join(", ")} ${binds} ${choices}`);
  }
  return `to free it, ${steps.join(", and ")}, then run ${deploy}`;
}

function pathsOf(mounts: readonly MountInPlace[]): string[] {
  return [...new Set(mounts.map(({ path }) => path))];
}

/**
 * Finds this machine's copies of uploads that have writes which the path in place may lack. After a rollback,
 * 0.5.0 gave a container such a copy in place of its override.
 */
export async function hiddenWriteFindings(
  { view, models, machineId }: FeatureContext,
  signal: AbortSignal,
): Promise<KnownFinding[]> {
  const findings: KnownFinding[] = [];
  for (const { unit, project, service, mounts } of containersInPlace(view, models, machineId)) {
    if (!view.records.localPaths.has(`${project}/${machineId}`)) continue;
    for (const mount of mounts) {
      const directory = join(UPLOADS_DIRECTORY, `${unit}.${labelOf(mount.target)}`);
      for (const copy of await writtenCopiesIn(directory, signal)) {
        const source = await sourceOf(mount);
        const restart = `flotilla compose -p ${project} restart ${service}`;
        const compare = `diff -r ${copy} ${shellWord(source)}`;
        findings.push({
          severity: "warning",
          code: "writes-in-hidden-copy",
          where: unit,
          key: copy,
          what: `it has written to ${copy} on ${nameOfMachine(view, machineId)}, and not to ${source}`,
          hint: `${compare} shows the changes; copy those that you need, run ${restart}, then rm -r ${copy}`,
        });
      }
    }
  }
  return findings;
}

/** Lists the copies in an upload's directory that a container has written to, also those that were set aside. */
async function writtenCopiesIn(directory: string, signal: AbortSignal): Promise<string[]> {
  const setAside = (await entriesOf(directory)).filter((name) => name.startsWith("previous."));
  const isWritten = await new UploadCopy(directory).isWritten(signal);
  return [...(isWritten ? ["content"] : []), ...setAside].map((name) => join(directory, name));
}
