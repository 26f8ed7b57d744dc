/**
 * A *precopy* moves a volume without a standby to another machine, and stops its units only briefly:
 *
 * 1. While the move is `warming`, the target extracts an archive of the volume in use.
 * 2. Both machines hash each file. The target notes the source's version of each one that matches.
 * 3. The source reports `precopied`, and the leader stops the units.
 * 4. The target keeps the noted files whose version is still the same, and deletes all others.
 * 5. It extracts an archive of the rest, and both machines hash that rest.
 *
 * The source keeps no state, and reads no path that the target names. After a failure, the target
 * deletes its work, and the volume is copied whole while the units are stopped.
 */

import { createReadStream } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import type { Serial } from "../../../serial.js";
import type { CopyName } from "../copies.js";
import type { CopySource, PrecopySource, SourceRequest } from "../copy-source.js";
import type { LocalVolumes } from "../local-volumes.js";
import { ownProgram, streamProgram } from "../run-program.js";
import { KEPT_FILE, type StepName } from "./protocol.js";

/** Options of {@link precopy}. */
export interface PrecopyOptions {
  readonly source: CopySource & PrecopySource;
  readonly request: SourceRequest;
  /** Orders the passes of a move's volumes. */
  readonly turns: Serial;
  /** Reports the first pass, and resolves once the move keeps the units from starting. */
  readonly untilStartsAreBlocked: () => Promise<void>;
}

/** Creates a verified copy of a volume on another machine. If it rejects, nothing remains. */
export async function precopy(
  local: Pick<LocalVolumes, "disk" | "extract">,
  copy: CopyName,
  { source, request, turns, untilStartsAreBlocked }: PrecopyOptions,
): Promise<void> {
  const [, , signal] = request;
  await using work = await local.disk.workDirectory();
  const kept = (): AsyncIterable<Uint8Array> => createReadStream(join(work.path, KEPT_FILE));

  await local.disk.create(copy, async (directory) => {
    function run(step: StepName, input?: AsyncIterable<Uint8Array>): Promise<string> {
      const command = [...ownProgram("precopy"), step, directory, work.path];
      return text(streamProgram(command, input ?? [], signal));
    }

    await turns.run(async () => {
      await local.extract(await source.liveArchive(...request), directory, signal);
      await run("match", await source.fingerprints(...request));
    });

    await untilStartsAreBlocked();
    await source.released(...request);

    await turns.run(async () => {
      await run("prune", await source.listing(...request));
      await local.extract(await source.restArchive(kept(), ...request), directory, signal);
      const [own, original] = await Promise.all([
        source.listing(...request).then((listing) => run("check", listing)),
        source.restDigest(kept(), ...request),
      ]);
      if (own !== original) throw new Error("the last changes differ from the original");
    });
  });
}
