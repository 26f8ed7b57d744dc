/** The errors and warnings that a folder gets before anything changes. */
import { readdirSync } from "node:fs";
import { join } from "node:path";
import type { Client } from "@flotilla/client";
import { projectOfBindVolume } from "@flotilla/internal/compose";
import { formatDiagnostic, isQuadletName } from "@flotilla/units";
import type { Context } from "../command-context.js";
import { CliError } from "../errors.js";
import { draftsOf, type Folder } from "../folder-compiler/folder.js";
import type { Graph } from "../folder-compiler/graph.js";
import { volumesOf } from "../folder-compiler/groups.js";
import { printable } from "../output/printable.js";
import { isSameFile } from "../unit-files/same-file.js";
import { unitArgument } from "../unit-files/unit-argument.js";
import { readTemplateFile, readUnitFile } from "../unit-files/unit-source.js";
import { type Deployed, type DeployedUnit, folderOf, SECTION } from "./deployed.js";
import { warnOfIdleLinks } from "./idle-links.js";

/** Prints the warnings about a folder's files, and throws if they have errors. */
export function reportProblems({ warn }: Context, { directory, units, diagnostics }: Folder): void {
  const errors = diagnostics.filter(({ severity }) => severity === "error");
  if (errors.length > 0) {
    throw new CliError(`cannot load the units of ${directory}`, {
      code: "bad-unit",
      details: errors.flatMap((error) => formatDiagnostic(error).split("\n")),
    });
  }
  for (const warning of diagnostics) warn(formatDiagnostic(warning));

  // Podman reads these too. But containers may write there, and must not be able to add a unit.
  const entries = readdirSync(directory).filter(
    (entry) => !/^\.|\.(?:wants|requires)$/.test(entry),
  );
  for (const path of entries.map((entry) => join(directory, entry)).filter(hasQuadletFiles)) {
    warn(printable(`warning: the files in ${path} are not read; move them up, or start it too`));
  }
  if (units.length > 0) return;
  throw new CliError(`${directory} has no unit files`, {
    code: "unknown-unit",
    hint: "give a directory with files such as web.container or web.service",
  });
}

function hasQuadletFiles(path: string): boolean {
  try {
    return readdirSync(path).some(isQuadletName);
  } catch {
    // It is a file, or a container's private data.
    return false;
  }
}

/** Throws if the folder would take the units, uploads or volumes of another application. */
export async function refuseTakenNames(
  api: Client,
  { name, directory }: Folder,
  namesakes: Deployed,
): Promise<void> {
  const projects = await api.projects.list();
  // A first deployment that fails early leaves an empty project.
  const inUse = projects.filter(({ revision, services }) => revision || services.length > 0);
  if (inUse.some((project) => project.name === name)) {
    throw new CliError(`cannot use ${directory}: a Compose project is also named ${name}`, {
      code: "unit-differs",
      hint: "rename the directory",
    });
  }
  for (const unit of namesakes.values()) {
    const owner = folderOf(unit) ?? unit.compose?.project;
    if (owner === undefined) {
      refuseUnrelatedUnit(directory, unit);
      continue;
    }
    const kind = folderOf(unit) ? "folder" : "project";
    throw new CliError(`cannot use ${directory}: ${unit.name} belongs to the ${kind} ${owner}`, {
      code: "unit-differs",
      hint: `rename its file, or run flotilla destroy ${unit.pod ?? unit.name} first`,
    });
  }
}

/** A unit that was started singly joins a folder only if it has that folder's file. */
function refuseUnrelatedUnit(directory: string, unit: DeployedUnit): void {
  const argument = unitArgument(join(directory, unit.name));
  const local = readUnitFile(argument) ?? readTemplateFile(argument);
  if (local !== undefined && isSameFile(unit, local)) return;
  throw new CliError(
    `cannot use ${directory}: ${unit.name} was started singly, from another file`,
    {
      code: "unit-differs",
      hint: `rename the folder's file; if it is the same service, deploy the folder once with the file that flotilla cat ${unit.name} shows`,
    },
  );
}

/** Names the volumes that the folder's units will no longer mount, as after a new VolumeName=. */
export function warnOfLeftVolumes({ warn }: Context, folder: Folder, deployed: Deployed): void {
  const kept = new Set(folder.units.flatMap(draftsOf).flatMap(volumesOf));
  const before = [...deployed.values()]
    .filter(({ draft }) => !draft.value(SECTION, "Template"))
    .flatMap(({ draft }) => volumesOf(draft));
  for (const volume of new Set(before)) {
    // The treatment of paths reports their volumes.
    if (kept.has(volume) || projectOfBindVolume(volume) === folder.name) continue;
    warn(`warning: the folder no longer mounts volume ${volume}; its data is kept`);
  }
}

/**
 * Names the volumes that the folder begins to share with other units, as a copy of a folder does whose
 * containers were renamed. Sharing may be intended, so later deployments are silent.
 */
export async function warnOfSharedVolumes(
  { api, warn }: Context,
  folder: Folder,
  deployed: Deployed,
): Promise<void> {
  const before = new Set([...deployed.values()].flatMap(({ draft }) => volumesOf(draft)));
  const mounted = folder.units.flatMap(draftsOf).flatMap(volumesOf);
  const added = new Set(mounted.filter((volume) => !before.has(volume)));
  if (added.size === 0) return;

  for (const { name, state, units } of await api.volumes.list()) {
    const others = units.filter((unit) => !deployed.has(unit));
    if (!added.has(name) || state === "orphaned" || others.length === 0) continue;
    warn(
      `warning: the folder shares the data of volume ${name} with ${others.join(", ")}\n` +
        "  hint: to keep their data apart, give the volume another name",
    );
  }
}

/** Units outside the folder are not started or placed with it. */
export function warnOfOutsideLinks(context: Context, { nodes }: Graph): Promise<void> {
  const settled = new Set(nodes.map(({ name }) => name.name));
  return warnOfIdleLinks(context, nodes, { settled });
}
