import type { ImageInfo } from "@flotilla/client";
import { familiarReference, tryParseReference } from "@flotilla/image/reference";
import type { Context } from "../command-context.js";
import { printable } from "../output/printable.js";

/** Returns a tag in the form that users write. */
export function familiar(tag: string): string {
  const reference = tryParseReference(tag);
  return printable(reference === undefined ? tag : familiarReference(reference));
}

/** Prints one line per name of each image, with its digest. `quiet` prints only digests. */
export function showImages(
  { output }: Context,
  verb: string,
  images: readonly ImageInfo[],
  quiet = false,
): Promise<void> {
  const lines = images.flatMap(({ digest, tags }) => {
    if (quiet) return digest;
    const names = tags.length === 0 ? [digest] : tags.map((tag) => `${familiar(tag)} ${digest}`);
    return names.map((name) => `${verb} ${name}`);
  });
  return output.show(images, () => lines.map((line) => `${line}\n`).join(""));
}
