import {
  type Client,
  type MachineInfo,
  SOURCES_CAPABILITY,
  type SourceInfo,
} from "@flotilla/client";
import { ifAbsent } from "../ownership.js";

/** Tells whether all managers keep sources. One of 0.5.0 refuses a request that has such fields. */
export function keepsSources(machines: readonly MachineInfo[]): boolean {
  const managers = machines.filter(({ capabilities }) => capabilities?.includes("deployments"));
  return managers.every(({ capabilities }) => capabilities?.includes(SOURCES_CAPABILITY));
}

/** Returns where and how a project was deployed, if the cluster knows that. */
export async function fetchSourceInfo(api: Client, name: string): Promise<SourceInfo | undefined> {
  const project = await api.projects.get(name).catch(ifAbsent);
  return project?.source;
}
