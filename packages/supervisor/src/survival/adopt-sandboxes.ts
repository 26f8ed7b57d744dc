import type { Runtime, Sandbox } from "../runtime.js";
import type { KeptUnits } from "./remembrance.js";

/** The sandboxes that an earlier supervisor left, by unit; those that no unit goes on in are deleted. */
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
