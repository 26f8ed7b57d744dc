import { join } from "node:path";
import { makeDirectories } from "@flotilla/internal/node";
import { readKeptUnits } from "./adoption/handover-state.js";
import { systemClock } from "./clock.js";
import { Journal } from "./journal/journal.js";
import { defaultBound } from "./journal/machine-bound.js";
import { DEFAULT_RETENTION } from "./journal/retention.js";
import type { LocalSupervisor } from "./local-supervisor.js";
import type { SupervisorOptions } from "./options.js";
import type { AdoptableState } from "./runtime.js";
import { removeStalePaths } from "./service/cleanup-paths.js";
import { UnitSupervisor } from "./supervisor.js";
import { removeStaleEntries } from "./table/stale-entries.js";
import { wasUp } from "./table/table-unit.js";

const SEGMENT_MS_MAX = 30 * 24 * 3600 * 1000;
const UNLOADED_JOURNALS_MAX = 256;

/**
 * Creates a supervisor on `options.runtime`. Nothing runs until units are loaded and started. Call
 * `shutdown()`, or use `await using`, to stop them. If the runtime kept the units of an earlier
 * supervisor, they are adopted in their current state.
 *
 * @example
 * ```ts
 * const supervisor = await createSupervisor({ runtime, directory: "/var/lib/flotilla" });
 * await supervisor.load("hello.service", "[Service]\nExecStart=/bin/echo hello\n");
 * await supervisor.start("hello.service"); // "done"
 * for await (const entry of supervisor.journal("hello.service")) console.log(entry.message);
 * ```
 */
export async function createSupervisor(options: SupervisorOptions): Promise<LocalSupervisor> {
  const directory = join(options.directory, "journal");
  await makeDirectories(directory);
  const clock = options.clock ?? systemClock;
  const limits = {
    segmentBytesMax: options.journal?.segmentBytesMax ?? DEFAULT_RETENTION.segmentBytesMax,
    segmentMsMax: options.journal?.segmentMsMax ?? SEGMENT_MS_MAX,
    segmentsMax: options.journal?.segmentsMax ?? DEFAULT_RETENTION.segmentsMax,
    unloadedMax: options.journal?.unloadedMax ?? UNLOADED_JOURNALS_MAX,
    totalBytesMax: options.journal?.totalBytesMax ?? (await defaultBound(directory)),
  };
  const journal = new Journal(directory, limits, clock, options);
  const { remains } = options.runtime;
  await removeStalePaths(options.directory, remains?.sandboxes ?? []);
  await removeStaleEntries(options.directory, remains ? entriesOf(remains) : [], {
    clock,
    runtime: options.runtime,
  });
  const supervisor = new UnitSupervisor(options, clock, journal);
  await supervisor.adopt();
  return supervisor;
}

/**
 * Returns the mount, automount and swap units to adopt. Sandboxes cannot identify them: an entry
 * that existed before its unit started has none.
 */
function entriesOf(remains: AdoptableState): readonly string[] {
  return [...readKeptUnits(remains).units]
    .filter(([name]) => /\.(?:mount|automount|swap)$/.test(name))
    .filter(([, { state, isUnreadable }]) => isUnreadable || wasUp(state))
    .map(([name]) => name);
}
