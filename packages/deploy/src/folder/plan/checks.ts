/** The errors and warnings that a folder gets before anything changes. */

import { dirname, join } from "node:path";
import type { Client } from "@flotilla/client";
import { harmless } from "@flotilla/client/internal";
import { isSharedUploadVolume, projectOfBindVolume } from "@flotilla/internal/compose";
import { formatDiagnostic } from "@flotilla/units";
import type { DeployContext } from "../../context.js";
import { DeployError } from "../../errors.js";
import { isSameFile } from "../../unit-files/same-file.js";
import { unitArgument } from "../../unit-files/unit-argument.js";
import { readTemplateFile, readUnitFile } from "../../unit-files/unit-source.js";
import type { Draft } from "../compiler/draft.js";
import { draftsOf, type Folder } from "../compiler/folder.js";
import type { Graph } from "../compiler/graph.js";
import { volumesOf } from "../compiler/groups.js";
import { type Deployed, type DeployedUnit, folderOf, SECTION } from "./deployed.js";
import { warnOfIdleLinks } from "./idle-links.js";

/** Reports the warnings about a folder's files, and throws if they have errors. */
export function reportProblems(
  { warn }: DeployContext,
  { directory, units, diagnostics }: Folder,
): void {
  const errors = diagnostics.filter(({ severity }) => severity === "error");
  if (errors.length > 0) {
    throw new DeployError("bad-unit", `cannot load the units of ${directory}`, {
      details: errors.flatMap((error) => formatDiagnostic(error).split("\n")),
    });
  }
  for (const warning of diagnostics) {
    warn({ code: "unit-file", message: harmless(formatDiagnostic(warning)) });
  }
  if (units.length > 0) return;
  throw new DeployError("unknown-unit", `${directory} has no unit files`, {
    hint: "give a directory with files such as web.container or web.service",
  });
}

/** Throws if the folder would take the units, uploads or volumes of another application. */
export async function refuseTakenNames(
  api: Client,
  { name, directory, units }: Folder,
  namesakes: Deployed,
): Promise<void> {
  const projects = await api.projects.list();
  const namesake = projects.find((project) => project.name === name);
  // A project that has only grants or a credential so far can become the folder's.
  if (namesake && (namesake.revision !== undefined || namesake.services.length > 0)) {
    throw new DeployError(
      "unit-differs",
      `cannot use ${directory}: a Compose project is also named ${name}`,
      {
        hint: "rename the directory",
      },
    );
  }
  for (const unit of namesakes.values()) {
    const owner = folderOf(unit) ?? unit.compose?.project;
    if (owner === undefined) {
      const own = units.flatMap(draftsOf).find((draft) => draft.name.name === unit.name);
      refuseUnrelatedUnit(own ? dirname(own.path) : directory, unit);
      continue;
    }
    const kind = folderOf(unit) ? "folder" : "project";
    throw new DeployError(
      "unit-differs",
      `cannot use ${directory}: ${unit.name} belongs to the ${kind} ${owner}`,
      {
        hint: `rename its file, or run flotilla destroy ${unit.pod ?? unit.name} first`,
      },
    );
  }
}

/** A unit that was started singly joins a folder only if it has that folder's file. */
function refuseUnrelatedUnit(directory: string, unit: DeployedUnit): void {
  const argument = unitArgument(join(directory, unit.name));
  const local = readUnitFile(argument) ?? readTemplateFile(argument);
  if (local !== undefined && isSameFile(unit, local)) return;
  throw new DeployError(
    "unit-differs",
    `cannot use ${directory}: ${unit.name} was started singly, from another file`,
    {
      hint: `rename the folder's file; if it is the same service, deploy the folder once with the file that flotilla cat ${unit.name} shows`,
    },
  );
}

/**
 * Names the volumes that the folder's units will no longer mount, as after a new VolumeName=.
 * `ofPaths` are those of its present local paths, which their treatments report.
 */
export function warnOfLeftVolumes(
  { warn }: DeployContext,
  folder: Folder,
  deployed: Deployed,
  ofPaths: readonly string[],
): void {
  const kept = new Set([...folder.units.flatMap(draftsOf).flatMap(volumesOf), ...ofPaths]);
  const before = [...deployed.values()]
    .map(({ draft }) => draft)
    .filter((draft) => !draft.value(SECTION, "Template"));
  for (const volume of new Set(before.flatMap(volumesOf))) {
    if (kept.has(volume) || isSharedUploadVolume(folder.name, volume)) continue;
    // A local path that was only read has no data of its own.
    if (projectOfBindVolume(volume) === folder.name && !isWritten(volume, before)) continue;
    const message = harmless(`the folder no longer mounts volume ${volume}; its data is kept`);
    warn({ code: "data", message });
  }
}

function isWritten(volume: string, drafts: readonly Draft[]): boolean {
  const mounts = drafts.flatMap((draft) => draft.model()?.container?.volumes ?? []);
  return mounts.some(({ name, readOnly }) => name === volume && !readOnly);
}

/** Units outside the folder are not started or placed with it. */
export function warnOfOutsideLinks(context: DeployContext, { nodes }: Graph): Promise<void> {
  const settled = new Set(nodes.map(({ name }) => name.name));
  return warnOfIdleLinks(context, nodes, { settled });
}
