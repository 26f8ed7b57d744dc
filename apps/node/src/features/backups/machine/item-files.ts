import { realpath } from "node:fs/promises";
import { NodeError } from "../../../errors.js";
import { below, requireWhole, splitName } from "../../data/index.js";
import type { BackupContext } from "../context.js";
import type { Item } from "../items.js";

/** Returns the machine's own path that has an item's files, unless it is a managed volume. */
export function hostPathOf({ type, name, path }: Item): string | undefined {
  return type === "path" ? name : path && below(path, splitName(name)[1]);
}

/** Returns the volume copy that has an item's files. */
export function copyOf({ name, id = "" }: Item): { readonly name: string; readonly id: string } {
  return { name: splitName(name)[0], id };
}

/** Returns the volume copies of items, each once. */
export function copiesOf(items: readonly Item[]): ReturnType<typeof copyOf>[] {
  return [...new Map(items.map(copyOf).map((copy) => [copy.name, copy])).values()];
}

/** Returns the real path of an item's files, given that of its volume, of a snapshot of that, or of its path. */
export async function filesIn(root: string, { name }: Item): Promise<string> {
  const path = below(await realpath(root), splitName(name)[1]);
  // A container that writes to the volume could have put a link there.
  if ((await realpath(path)) === path) return path;
  throw new NodeError("failed", "it is a symbolic link", { hint: "replace it with a directory" });
}

/** Returns the real path of an item's live files. Throws if they are gone, or are being replaced. */
export async function livePathOf(
  { volumes, data }: Pick<BackupContext, "volumes" | "data">,
  item: Item,
): Promise<string> {
  const copy = copyOf(item);
  if (data.sessions.isInstalling(copy.name)) throw new Error("its files are being replaced");
  if (item.type === "volume" && volumes.local.recordOf(copy)?.discard) {
    throw new Error("it was moved or removed");
  }

  const root = item.type === "path" ? item.name : await volumes.local.expect(copy);
  await requireWhole(root, item.name);
  return filesIn(root, item);
}
