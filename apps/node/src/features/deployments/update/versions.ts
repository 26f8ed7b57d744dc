import type { ImageUpdate, VersionChange } from "@flotilla/client";
import type { ImageTags } from "../../images/index.js";

/** Reads the versions of a tag's old and new image. The caller must have access to both. */
export async function versionsOf(
  { reference, from, to }: Pick<ImageUpdate, "reference" | "from" | "to">,
  caller: Parameters<ImageTags["versionOf"]>[2],
  tags: ImageTags,
): Promise<VersionChange> {
  const [before, after] = await Promise.all([
    tags.versionOf(reference, from, caller),
    tags.versionOf(reference, to, caller),
  ]);
  return { from: before, to: after };
}
