/** Loads a folder with the facts of the cluster that decide which of its tree's files are read. */
import { basename, resolve } from "node:path";
import type { Client } from "@flotilla/client";
import { localMachine } from "@flotilla/deploy/internal/light";
import { type Diagnostic, expandSpecifiers, parseBoolean } from "@flotilla/units";
import type { Context } from "../command-context.js";
import { DIRECTORIES } from "../folder-compiler/directories.js";
import { type Draft, fileDiagnostic } from "../folder-compiler/draft.js";
import { draftsOf, type Folder } from "../folder-compiler/folder.js";
import { loadFolder } from "../folder-compiler/load-folder.js";
import { contains, unitFilesBelow } from "../folder-compiler/tree/tree.js";
import type { WrittenPath } from "../folder-compiler/tree/written-paths.js";
import { printable } from "../output/printable.js";
import { type Deployed, readUnits, SECTION } from "./deployed.js";

/** Compiles a directory, and names the files outside it that apply. */
export async function readFolder(
  { api, warn }: Context,
  directory: string,
  deployed: Deployed,
): Promise<Folder> {
  const hasTree = [...deployed.values()].some(({ draft }) => isFromTree(draft));
  const folder = loadFolder(directory, {
    isDeployedAlone: deployed.size > 0 && !hasTree,
    written: await writtenByCluster(api, directory),
  });

  const outside = folder.files.filter((file) => !contains(directory, file));
  if (outside.length > 0) warn(printable(`note: ${directory} also uses ${outside.join(", ")}`));

  const opened = folder.units.flatMap(draftsOf).flatMap((draft) => lostIsolation(draft, deployed));
  return {
    ...folder,
    diagnostics: [...folder.diagnostics, ...opened, ...unreadUnits(folder, deployed)],
  };
}

/**
 * Lists the paths of this computer that the cluster's containers write to. The files no longer show a
 * mount that an edit removes, nor those of other applications.
 */
async function writtenByCluster(api: Client, directory: string): Promise<WrittenPath[]> {
  const machine = await localMachine(api, await api.machines(), resolve(directory));
  if (machine === undefined) return [];

  const here = (await api.units()).filter(({ global, target }) => global || target === machine.id);
  const units = await readUnits(
    api,
    here.map(({ name }) => name),
  );
  const written: WrittenPath[] = [];
  const writableVolumes = new Set<string | undefined>();
  for (const { name, draft } of units.values()) {
    const { container, pod } = draft.model() ?? {};
    const { binds = [], volumes = [] } = container ?? pod ?? {};
    for (const volume of volumes) if (!volume.readOnly) writableVolumes.add(volume.name);
    for (const { source } of binds.filter(({ readOnly }) => !readOnly)) {
      written.push({ path: expandSpecifiers(source, draft.name, DIRECTORIES).text, writer: name });
    }
  }

  // A volume without units keeps what they wrote.
  for (const { name, path, machine: home, units: users } of await api.volumes.list()) {
    const isWritten = users.length === 0 || writableVolumes.has(name);
    if (path && home === machine.id && isWritten) written.push({ path, writer: `volume ${name}` });
  }
  return written;
}

/** A deployed folder may lack a network's file. But it must not lose one that made its network internal. */
function lostIsolation(draft: Draft, deployed: Deployed): Diagnostic[] {
  const section = draft.quadletSection;
  const before = deployed.get(draft.name.name)?.draft;
  if (section === undefined || before === undefined) return [];

  const earlier = before.lines(section, "Network").map(({ value }) => value);
  if (!earlier.some((value) => value.includes("internal=true"))) return [];
  return draft
    .lines(section, "Network")
    .filter(({ value }) => /^[^:]+\.network(?::|$)/.test(value) && !earlier.includes(value))
    .map((line) => ({
      severity: "error",
      code: "missing-quadlet",
      message: `The file of Network=${line.value} is not read, and the deployed unit has an internal network.`,
      hint: `Put the file into the folder. If it is elsewhere in the tree, add Tree=yes to [${SECTION}].`,
      ...draft.placeOf(line),
    }));
}

/** A deployed unit whose directory has become writable to others must not count as removed. */
function unreadUnits(folder: Folder, deployed: Deployed): Diagnostic[] {
  const read = new Set(folder.files.map((file) => basename(file)));
  const lacking = [...deployed.values()]
    .filter(({ draft }) => isFromTree(draft))
    .flatMap(({ draft }) => draft.value(SECTION, "File") ?? [])
    .filter((file) => !read.has(file));
  if (lacking.length === 0) return [];

  const message =
    "The file's unit is deployed, but a container or another user can now write to its directory.";
  const hint =
    "Check the file, and end that access or move the file. To remove the unit, delete it.";
  return unitFilesBelow(folder.unread)
    .filter((path) => lacking.includes(basename(path)))
    .map((path) => fileDiagnostic("error", path, { code: "unread-file", message, hint }));
}

function isFromTree(draft: Draft): boolean {
  return parseBoolean(draft.value(SECTION, "Tree") ?? "no") === true;
}
