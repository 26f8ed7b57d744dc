import { pinnedImages, type TagDigests } from "../../images/index.js";

/** Returns the digests that unit files pin, by tag. */
export function tagsIn(files: readonly string[]): TagDigests {
  const pins = files.flatMap((content) => [...pinnedImages(content)]);
  return Object.fromEntries(pins.filter(([reference]) => !reference.includes("@")));
}
