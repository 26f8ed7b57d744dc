import { existsSync, readdirSync, renameSync, rmSync } from "node:fs";

/** Whether a store directory has a log. A first start that was interrupted leaves only the identity. */
export function hasStoreData(directory: string): boolean {
  return (
    existsSync(directory) && readdirSync(directory).some((name) => !name.startsWith("member.json"))
  );
}

/** Moves a store that is no longer a member to `store.discarded`, in place of an earlier one. */
export function discardStore(directory: string): void {
  if (!existsSync(directory)) return;
  rmSync(`${directory}.discarded`, { recursive: true, force: true });
  renameSync(directory, `${directory}.discarded`);
}

/** Deletes the store of a machine that has become a worker, which must not have the cluster's data. */
export function deleteStore(directory: string): void {
  discardStore(directory);
  rmSync(`${directory}.discarded`, { recursive: true, force: true });
}
