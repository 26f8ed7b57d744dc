/**
 * Finds the folder of a unit that the cluster lacks. A unit belongs to a folder once the cluster has
 * accepted a deployment that names it, even if that deployment fails before it creates the unit.
 */
import { dirname, resolve } from "node:path";
import type { Client, DeploymentInfo } from "@flotilla/client";
import { serviceOfFolderUnit } from "@flotilla/internal/compose";
import { DeployError } from "../../errors.js";
import type { UnitArgument } from "../../unit-files/unit-argument.js";
import { folderNameOf } from "../compiler/listing.js";
import { readDeployed } from "./deployed.js";

/** A command may name many files, and asks for the folders only once. */
const folderNames = new WeakMap<Client, Promise<ReadonlySet<string>>>();

/** Returns the directory around a unit's file whose last deployment has asked for that unit. */
export async function claimingFolder(api: Client, unit: UnitArgument): Promise<string | undefined> {
  const folders = await folderNames.getOrInsertComputed(api, listFolders);
  const service = serviceOfFolderUnit(unit.name.name);
  for (const directory of ancestorsOf(unit.path)) {
    const name = folderNameOf(directory);
    if (!folders.has(name)) continue;

    const deployment = (await api.deployments.list(name)).findLast(statesWholeFolder);
    if (deployment?.action !== "up") continue;
    const progress = deployment.services.find((one) => one.service === service);
    if (progress === undefined || progress.action === "remove") continue;
    if (await isSameFolder(api, directory)) return directory;
  }
  return undefined;
}

async function listFolders(api: Client): Promise<ReadonlySet<string>> {
  const projects = await api.projects.list({ folders: true });
  return new Set(projects.filter(({ isFolder }) => isFolder).map(({ name }) => name));
}

/** Yields the directories around a path, the innermost first. */
function* ancestorsOf(path: string): Generator<string> {
  for (let own = resolve(path); own !== dirname(own); own = dirname(own)) yield dirname(own);
}

/** An update of images names only some units, and an `up` that was never submitted names none. */
function statesWholeFolder({ action, updates, services }: DeploymentInfo): boolean {
  if (action === "down") return true;
  return action === "up" && updates === undefined && services.length > 0;
}

/** Another application's directory may have the same name. */
async function isSameFolder(api: Client, directory: string): Promise<boolean> {
  try {
    await readDeployed(api, directory);
    return true;
  } catch (error) {
    if (DeployError.is(error) && error.code === "unit-differs") return false;
    throw error;
  }
}
