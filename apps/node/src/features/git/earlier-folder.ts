import { parseUnitFile } from "@flotilla/units";
import type { FeatureContext } from "../feature.js";
import { type Secrets, variableSetsOf } from "../secrets/index.js";
import type { Job } from "./program/protocol.js";

/** The parts of the daemon that {@link readFolder} uses. */
export interface FolderParts extends Pick<FeatureContext, "view" | "models"> {
  readonly secrets: Pick<Secrets, "readVariables">;
}

/** Reads from a folder's units the directory of its first deployment, and the variables of its env files. */
export async function readFolder(
  project: string,
  { view, models, secrets }: FolderParts,
  signal: AbortSignal,
): Promise<Pick<Job, "earlier" | "containerVariables">> {
  let origin: { directory: string } | undefined;
  const containerVariables: Record<string, [string, string][]> = {};
  for (const [unit, { value }] of [...view.units]) {
    const { folder, model } = models.get(unit, value);
    if (folder !== project || model === undefined) continue;

    const text = parseUnitFile(value.content);
    const [directory] = text.values("X-Folder", "Origin");
    if (directory !== undefined) origin = { directory: decodeURI(directory) };

    const [file = unit] = text.values("X-Folder", "File");
    for (const container of model.pod?.containers ?? [{ file, model }]) {
      // A folder's own set comes after those that the user has written.
      const set = variableSetsOf(container.model, value.content).at(-1);
      if (set) containerVariables[container.file] = await secrets.readVariables(set, signal);
    }
  }
  return { earlier: { origin, files: [] }, containerVariables };
}
