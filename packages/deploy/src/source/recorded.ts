import type { Client, SourceInfo } from "@flotilla/client";
import { ifAbsent } from "../project/ownership.js";

/** Returns where and how a project was deployed, if the cluster knows that. */
export async function fetchSourceInfo(api: Client, name: string): Promise<SourceInfo | undefined> {
  const project = await api.projects.get(name).catch(ifAbsent);
  return project?.source;
}

/** Tells whether a project loads as it was deployed without `-f` and `--env-file`. An unknown source counts as such. */
export function loadsWithoutOptions(source: SourceInfo | undefined): boolean {
  return source === undefined || (source.hasDefaultFiles === true && source.envFiles.length === 0);
}
