/** Loads a folder with the facts of the cluster that decide which of its tree's files are read. */
import { resolve } from "node:path";
import type { Client } from "@flotilla/client";
import { expandSpecifiers } from "@flotilla/units";
import type { DeployContext } from "../../context.js";
import { localMachine } from "../../data/local-machine.js";
import { DIRECTORIES } from "../compiler/directories.js";
import type { Folder } from "../compiler/folder.js";
import { loadFolder } from "../compiler/load-folder.js";
import { contains } from "../compiler/tree/tree.js";
import type { WrittenPath } from "../compiler/tree/written-paths.js";
import { type Deployed, readUnits } from "./deployed.js";
import { isFromTree, lostFiles } from "./lost-files.js";

/** Compiles a directory, and names the files outside it that apply. */
export async function readFolder(
  { api, report }: DeployContext,
  directory: string,
  deployed: Deployed,
): Promise<Folder> {
  const hasTree = [...deployed.values()].some(({ draft }) => isFromTree(draft));
  const folder = loadFolder(directory, {
    isDeployedAlone: deployed.size > 0 && !hasTree,
    written: await writtenByCluster(api, directory),
  });

  const outside = folder.files.filter((file) => !contains(directory, file));
  if (outside.length > 0) {
    await report({ type: "note", message: `${directory} also uses ${outside.join(", ")}` });
  }

  return { ...folder, diagnostics: [...folder.diagnostics, ...lostFiles(folder, deployed)] };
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
