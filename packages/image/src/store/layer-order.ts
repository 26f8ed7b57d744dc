import type { UnpackedImage } from "../api/image.js";
import { ImageError } from "../errors.js";

/**
 * Both lists of an unpacked image name their top layer under this key, because their types cannot show
 * the order. `@flotilla/container` reads it too.
 */
const TOP_LAYER = Symbol.for("flotilla.topLayer");

/** Returns the directories of layers, given top first, in both orders. */
export function inBothOrders(topFirst: readonly string[]): UnpackedImage {
  const marked = (list: string[]): string[] =>
    Object.defineProperty(list, TOP_LAYER, { value: topFirst[0] });
  return { lowerDirectories: marked([...topFirst]), layers: marked(topFirst.toReversed()) };
}

/** Throws `invalid-argument` for the `layers` of an unpacked image, which would show old files. */
export function checkTopFirst(directories: readonly string[] = []): void {
  if (directories.length < 2 || Reflect.get(directories, TOP_LAYER) !== directories.at(-1)) return;
  throw new ImageError("invalid-argument", "lowerDirectories has the base layer first", {
    hint: "pass the lowerDirectories of unpack's result, not its layers",
  });
}
