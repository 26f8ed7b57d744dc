import { posix } from "node:path";
import { harmless } from "@flotilla/client/internal";
import { below } from "../../data/index.js";
import { findDatabase } from "../journals.js";
import type { Source } from "../layers.js";
import type { Notices } from "../notices.js";
import type { Restic } from "../restic/restic.js";
import type { Step } from "./plan-restore.js";

/**
 * Extends a step that restores one file of some data to its database and all journals of that. A journal that
 * the backup lacks is replaced with nothing, so it is kept with the other earlier files.
 */
export async function withJournals<S extends Source>(
  restic: Restic,
  step: Step<S>,
  notices: Notices,
  signal: AbortSignal,
): Promise<Step<S>> {
  const [layer] = step.layers;
  if (step.named === undefined || layer?.from === undefined) return step;
  const { id, from, to } = layer;
  const database = await findDatabase(restic, id, from, signal);
  if (database === undefined) return step;

  const beside = (path: string, name: string): string => posix.join(posix.dirname(path), name);
  const saved = [database.name, ...database.saved.map(({ path }) => path)];
  const named = beside(to, database.name);
  if (named !== to) {
    const journal = below(step.name, to);
    notices.add(
      harmless(`${journal} is a journal, so its database ${database.name} is restored with it`),
    );
  }
  return {
    ...step,
    named,
    layers: saved.map((name) => ({ id, from: beside(from, name), to: beside(to, name) })),
    only: [...saved, ...database.absent].map((name) => beside(to, name)),
  };
}
