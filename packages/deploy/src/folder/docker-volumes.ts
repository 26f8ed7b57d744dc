import { resolve } from "node:path";
import type { Client, Consequence } from "@flotilla/client";
import { dataLeftInDocker } from "../data/docker-volumes.js";
import { localMachine } from "../data/local-machine.js";
import type { PreparedFolder } from "./plan/prepare.js";

/** Returns a consequence for each volume that a folder would create empty, although Docker has it. */
export async function folderDataInDocker(
  api: Client,
  directory: string,
  { addedVolumes }: PreparedFolder,
): Promise<Consequence[]> {
  if (addedVolumes.length === 0) return [];
  const [volumes, machines] = await Promise.all([api.volumes.list(), api.machines()]);
  const present = volumes.filter(({ state }) => state !== "deleting").map(({ name }) => name);
  const names = addedVolumes.filter((name) => !present.includes(name));
  const local = await localMachine(api, machines, resolve(directory));
  return dataLeftInDocker(api, { names, machines, local: local?.id });
}
