import type { VolumeInfo } from "@flotilla/client";
import { printable } from "../../output/printable.js";

/** Names the machines' own paths that were these volumes before they were removed, moved or restored. */
export function unlinkedText(before: readonly VolumeInfo[], names: readonly string[]): string {
  return before
    .filter(({ name, state }) => names.includes(name) && state === "ready")
    .flatMap(({ name, path, machineName }) =>
      path === undefined
        ? []
        : `${printable(path)} stays on ${machineName}, and is no longer volume ${name}\n`,
    )
    .join("");
}
