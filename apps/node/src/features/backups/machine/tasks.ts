import type { ImageProgress, MissingFiles } from "@flotilla/client";
import { readOutcome } from "@flotilla/client/internal";
import { hasCapability, messageOf } from "@flotilla/internal";
import * as v from "valibot";
import { streamJob } from "../../../api/job-stream.js";
import { type Router, readJson } from "../../../api/router.js";
import { NodeError } from "../../../errors.js";
import { nameOfMachine } from "../../../state/membership/roster.js";
import type { BackupContext, Job } from "../context.js";
import { clearScratch, openRestic } from "../credentials.js";
import type { Item } from "../items.js";
import { isNetworkMount } from "../location.js";
import { INSTALL_HINT } from "../restic/program.js";
import type { Restic } from "../restic/restic.js";
import { measureItems } from "./measure.js";
import { type StageTask, stageHere } from "./restore-data.js";
import type { Drafts, ItemOutcome, SaverParts, SaveTask } from "./save-task.js";
import { Saver } from "./saver.js";
import { Skeletons } from "./skeletons.js";
import { SNAPSHOT_GROUP } from "./volume-snapshots.js";

/** What a manager may ask of a machine during an operation. */
interface Tasks {
  /** Returns the ID of the repository that the machine sees. */
  probe: { takes: object; gives: string };
  /** Tells whether the repository is on a network file system. */
  locate: { takes: object; gives: boolean };
  /** Returns the sizes of items, by their keys. */
  measure: { takes: { readonly items: readonly Item[] }; gives: Record<string, number> };
  draft: { takes: SaveTask; gives: Drafts };
  save: { takes: SaveTask; gives: ItemOutcome[] };
  /** Returns the damaged files that it has skipped. */
  stage: { takes: StageTask; gives: MissingFiles | null };
}

/** Runs a task on any machine, with a version of the credentials. */
export type RunTask = <T extends keyof Tasks>(
  machine: string,
  type: T,
  task: Tasks[T]["takes"],
  job: Job & { readonly credentials: string },
) => Promise<Tasks[T]["gives"]>;

interface Request {
  readonly type: keyof Tasks;
  readonly task: never;
  readonly credentials: string;
  /** The revision that has the operation's record, which entitles the machine to the credentials. */
  readonly revision: number;
}

const ROUTE = "POST /flotilla/v1/local/backups/tasks";
/** A machine that is busy with its disk may be slow to respond. */
const RESPONSE_MS = 120_000;

/** Returns the ID of a repository. */
export async function repositoryId(restic: Restic, signal: AbortSignal): Promise<string> {
  return v.parse(v.object({ id: v.string() }), await restic.query(["cat", "config"], signal)).id;
}

/** Throws unless a machine can take tasks now. */
export function requireCapable({ view }: Pick<BackupContext, "view">, machine: string): void {
  const record = view.machines.get(machine)?.value;
  const name = nameOfMachine(view, machine);
  if (record === undefined) throw new NodeError("machine-unreachable", `machine ${name} is down`);

  if (hasCapability(record, "backups")) return;
  throw new NodeError("volume-conflict", `machine ${name} cannot make backups`, {
    hint: `${INSTALL_HINT}, and restart flotillad`,
  });
}

/**
 * Serves tasks, and returns the means to run them anywhere. A task ends with its connection, so no
 * machine keeps working for a manager that has died.
 */
export function startTasks(router: Router, parts: SaverParts): RunTask {
  const { view, peers, machineId, closing } = parts;
  const cleared = clearLeftovers(parts);

  async function runHere(
    { type, task, credentials, revision }: Request,
    job: Job,
  ): Promise<unknown> {
    await cleared;
    await view.reaches(revision, job.signal);
    // The manager's listing may be older than a link or a rename, which decide whom to pause.
    await parts.data.places.refresh([machineId]);
    if (type === "measure") {
      const { items }: Tasks["measure"]["takes"] = task;
      return await measureItems(parts, items, job.signal);
    }
    await using restic = await openRestic(parts, credentials, "machine", job.signal);
    if (type === "save") {
      await resetSkeletons(parts, task, job.signal);
      return await new Saver(parts, restic, task, job).run();
    }
    if (type === "draft") return await new Saver(parts, restic, task, job).draft();
    if (type === "stage") return await stageHere(parts, restic, task, job);
    if (type === "locate") return await isNetworkMount(restic.location);
    if (type === "probe") return await repositoryId(restic, job.signal);
    throw new NodeError("bad-request", `unknown task ${type}`, { hint: "upgrade this machine" });
  }

  router.on(ROUTE, async (call) => {
    const request = (await readJson(call.request)) as Request;
    const signal = AbortSignal.any([call.signal, closing]);
    await streamJob(call.response, (report) => runHere(request, { signal, report }));
  });

  return async (machine, type, task, { credentials, signal, report }) => {
    requireCapable(parts, machine);
    const body = { type, task: task as never, credentials, revision: view.lastChange };
    if (machine === machineId) return (await runHere(body, { signal, report })) as never;
    const response = await peers.open(machine, {
      route: ROUTE,
      body,
      signal,
      timeoutMs: RESPONSE_MS,
    });
    return readOutcome<never, ImageProgress>(response, (event) => void report(event)).catch(
      (error: NodeJS.ErrnoException) => {
        signal.throwIfAborted();
        if (error.code !== "unreachable" && error.code !== "ECONNRESET") throw error;
        const message = `lost the connection to machine ${nameOfMachine(view, machine)}`;
        throw new NodeError("machine-unreachable", message, { cause: error });
      },
    );
  };
}

/** Makes the next copy of each item that has to be read again a full one. */
async function resetSkeletons(
  { directory }: BackupContext,
  { rereads = [] }: SaveTask,
  signal: AbortSignal,
): Promise<void> {
  const skeletons = new Skeletons(directory.path);
  for (const key of rereads) await skeletons.reset(key, signal);
}

/** Deletes the btrfs snapshots and temporary files of a daemon that was killed. */
async function clearLeftovers({ volumes: { pool }, directory, log }: BackupContext): Promise<void> {
  try {
    await clearScratch(directory.path);
    await new Skeletons(directory.path).sweep(Date.now());
    for (const snapshot of await pool.list(SNAPSHOT_GROUP)) await pool.delete(snapshot);
  } catch (error) {
    log.warn({ reason: messageOf(error) }, "cannot delete the leftovers of a backup");
  }
}
