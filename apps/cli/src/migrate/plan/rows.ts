import { ClientError } from "@flotilla/client";
import { ComposeError } from "@flotilla/compose";
import { DeployError } from "@flotilla/deploy/internal/light";
import { CliError } from "../../errors.js";
import { printable } from "../../output/printable.js";
import { bytes } from "../../output/times.js";
import type { Space } from "../data/index.js";
import type { Remark } from "../sides.js";

const ORDER = ["move", "stop", "stay", "guard", "refuse", "note", "space"] as const;
const LISTED_MAX = 5;

/** A line of a plan. */
export interface Row {
  readonly action: (typeof ORDER)[number];
  /** A project, a container or a path. */
  readonly subject: string;
  readonly text: string;
  readonly hint?: string | undefined;
}

/** The part of a plan that both directions have. */
export interface Plan {
  /** The projects that move. */
  readonly projects: readonly string[];
  readonly rows: readonly Row[];
  readonly space: Space;
}

/** Returns a reason why a project cannot move. */
export function refusal(subject: string, text: string, hint?: string): Row {
  return { action: "refuse", subject, text, hint };
}

/** Returns a difference that the user should know of. */
export function note(subject: string, text: string, hint?: string): Row {
  return { action: "note", subject, text, hint };
}

export function rowOfRemark({ project, message, hint, refuses }: Remark): Row {
  return (refuses ? refusal : note)(project, message, hint);
}

/** Turns an error about one project into its refusal. Rethrows one that concerns all, such as an outage. */
export function refusalOfError(project: string, error: unknown): Row {
  const isExplained =
    error instanceof CliError ||
    DeployError.is(error) ||
    ComposeError.is(error) ||
    ClientError.is(error);
  if (!isExplained || error.code.endsWith("unreachable")) throw error;
  const details = error.details.map((detail) => detail.trim());
  return refusal(project, [error.message, ...details].join("; "), error.hint);
}

/** Returns the subjects of the refusals among these rows. */
export function refusedIn(rows: readonly Row[]): Set<string> {
  return new Set(rows.filter(({ action }) => action === "refuse").map(({ subject }) => subject));
}

export function spaceRow({ path, neededBytes, freeBytes, fits, fitsWayBack }: Space): Row {
  const text = `needs ${bytes(neededBytes)}, and ${bytes(freeBytes)} are free`;
  const hint =
    fits && !fitsWayBack
      ? "free more space, because going back copies the volumes again"
      : undefined;
  return { action: "space", subject: path, text, hint };
}

/** Returns a count with its noun, such as `2 volumes`. */
export function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? "" : "s"}`;
}

/** Lists the first few of some names. */
export function someOf(names: readonly string[]): string {
  const rest = names.length - LISTED_MAX;
  return names.slice(0, LISTED_MAX).join(", ") + (rest > 0 ? ` and ${rest} more` : "");
}

/** Formats a plan's rows as columns. */
export function rowsText(rows: readonly Row[]): string {
  const named = rows.filter(({ action }) => action !== "space");
  const width = Math.max(0, ...named.map(({ subject }) => subject.length));
  const line = (action: string, subject: string, text: string): string =>
    `${printable(`  ${action.padEnd(6)}  ${subject.padEnd(width)}  ${text}`)}\n`;
  return rows
    .toSorted((a, b) => ORDER.indexOf(a.action) - ORDER.indexOf(b.action))
    .map(
      ({ action, subject, text, hint }) =>
        line(action, subject, text) + (hint ? line("", "", `hint: ${hint}`) : ""),
    )
    .join("");
}
