import { stat } from "node:fs/promises";
import { join } from "node:path";
import type { VolumeInfo } from "@flotilla/client";
import { DeployError } from "../errors.js";
import type { PlannedBind } from "./planned-bind.js";
import type { PathTerms } from "./terms.js";

/**
 * Throws if volumes of this machine are other paths than an application names now, as after its
 * directory was copied. Either path may have the newer data, so only the user can choose.
 */
export async function checkLinkedPaths(
  project: string,
  binds: readonly PlannedBind[],
  volumes: readonly VolumeInfo[],
  terms: PathTerms,
): Promise<void> {
  const found = new Map<VolumeInfo, string>();
  const changing = new Set(binds.filter(({ isNew }) => isNew).map(({ volume }) => volume));
  for (const { action, volume, source, subpath = "", shown } of binds) {
    if (action !== "pin" || changing.has(volume)) continue;
    const linked = volumes.find(({ name }) => name === volume);
    if (linked?.path === undefined || found.has(linked)) continue;
    const path = join(linked.path, subpath);
    const [before, now] = await Promise.all([identityOf(path), identityOf(source)]);
    if (before === undefined || before === now) continue;
    found.set(linked, `${shown} is ${source}, but the ${terms.kind} keeps its data in ${path}`);
  }
  if (found.size === 0) return;

  const facts = [...found.values()].join("; ");
  const forget = `flotilla volume rm ${[...found.keys()].map(({ name }) => name).join(" ")}`;
  const isMounted = [...found.keys()].some(({ units }) => units.length > 0);
  const steps = isMounted ? `${terms.down(project)}, then ${forget}` : forget;
  throw new DeployError(
    "data-conflict",
    `cannot run ${terms.kind} ${project} from this directory: ${facts}`,
    {
      hint: `to switch, run ${steps}, which deletes no files; or run ${terms.deploy} in the earlier directory`,
    },
  );
}

/** Returns a text that is equal for all paths to one file or directory, or undefined if it is missing. */
export function identityOf(path: string): Promise<string | undefined> {
  return stat(path, { bigint: true }).then(
    ({ dev, ino }) => `${dev}:${ino}`,
    (error: NodeJS.ErrnoException) => (error.code === "ENOENT" ? undefined : path),
  );
}
