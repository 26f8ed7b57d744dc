import type { LoginLink } from "@flotilla/client";
import type { Context } from "../../command-context.js";

/** A login link that another device can open. */
export interface ReachableLink {
  readonly url: string;
  /** Milliseconds since the epoch. */
  readonly expiresAt: number;
}

/** QR readers need a light margin. The standard asks for four modules, but two are enough on a screen. */
const QR_MARGIN = 2;

/** Returns the fields of a link that the commands print, if it has an address. */
export function reachable({ url, expiresAt }: LoginLink): ReachableLink | undefined {
  return url === undefined ? undefined : { url, expiresAt };
}

/** Returns the lines that show a link and its QR code. */
export async function linkLines(link: ReachableLink, { paint }: Context): Promise<string[]> {
  const { renderUnicodeCompact } = await import("uqr");
  // The blocks are the light modules, so on a light terminal the code would be inverted.
  const rows = renderUnicodeCompact(link.url, { border: QR_MARGIN }).split("\n");
  return [
    ...rows.map((row) => paint("whiteOnBlack", row)),
    `Login link: ${link.url}`,
    "It works once, for up to 10 minutes, and gives another device your access.",
  ];
}
