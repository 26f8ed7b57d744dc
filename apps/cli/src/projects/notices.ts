import { relative } from "node:path";
import { harmless } from "@flotilla/client/internal";
import type { Notice } from "@flotilla/compose/convert";
import type { Context } from "../command-context.js";
import { printable } from "../output/printable.js";

/** Prints warnings one by one, and ignored keys once for each key and reason. */
export function printNotices({ warn }: Context, notices: readonly Notice[]): void {
  const groups = new Map<string, Notice[]>();
  for (const notice of notices) {
    const { kind, key, message } = notice;
    const group = kind === "warning" ? key : `${key.split(".").slice(2)} ${message}`;
    if (!groups.get(group)?.push(notice)) groups.set(group, [notice]);
  }
  for (const [first, ...others] of groups.values()) {
    if (first === undefined) continue;
    const { kind, key, message, location } = first;
    const where = `${relative(process.cwd(), location.file)}:${location.line}`;
    const more = others.length === 0 ? "" : ` (and ${others.length} more)`;
    warn(harmless(printable(`${kind}: ${where}: ${key}${more}: ${message}`)));
  }
}
