import type { Runtime, Sandbox } from "../runtime.js";
import type { KeptUnits } from "./handover-state.js";

/** Adopts an earlier supervisor's sandboxes, by unit. Deletes those that no unit owns. */
export async function adoptSandboxes(
  runtime: Runtime,
  units: KeptUnits["units"],
): Promise<ReadonlyMap<string, Sandbox>> {
  const sandboxes = new Map<string, Sandbox>();
  for (const id of runtime.remains?.sandboxes ?? []) {
    const sandbox = await runtime.adopt?.(id);
    if (!sandbox) continue;
    const kept = units.get(id);
    if (kept?.state === undefined && !kept?.isUnreadable) await sandbox.delete();
    else sandboxes.set(id, sandbox);
  }
  return sandboxes;
}
