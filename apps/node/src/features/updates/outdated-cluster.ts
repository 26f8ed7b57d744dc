// A leader of an unsupported release drives an update without any check, and an operator may install
// by hand. So the daemon itself refuses to be the first of its release among such machines.
import { existsSync } from "node:fs";
import { join } from "node:path";
import type { TlsOptions } from "@flotilla/client";
import {
  findOutdatedMachines,
  hasCapability,
  isOutdated,
  messageOf,
  sleep,
} from "@flotilla/internal";
import { replaceFile } from "@flotilla/internal/node";
import type { Slots } from "@flotilla/update";
import { NodeError } from "../../errors.js";
import { limited } from "../../limited.js";
import { askHealth, OLDEST_PEER_HEADER } from "../../probe-machine.js";
import { decodeRecord, type MachineRecord } from "../../state/records.js";
import { isRestoredBetween } from "../../store/restore-store.js";
import type { UpdateContext } from "./context.js";

/** Exists in a data directory whose daemon has passed the check. */
const PASSED_FILE = "peers-checked";
const READ_MS = 5_000;
const RETRY_MS = 250;
/** A busy machine may miss a probe, and one that is switched off delays the start by all of them. */
const PROBES_MAX = 3;

/** The arguments of {@link refuseOutdatedCluster}. */
export interface OutdatedClusterOptions extends Omit<UpdateContext, "view"> {
  readonly dataDirectory: string;
  readonly slots: Slots | undefined;
  readonly tls: TlsOptions | undefined;
  readonly signal: AbortSignal;
}

/**
 * Rejects with `update-conflict` if another machine's daemon is running an unsupported release, after
 * rolling this release back if it is on trial. It writes nothing to the store.
 *
 * A cluster that has already moved to this release is not refused: an outdated machine that returns
 * must not keep the others from starting. `flotilla doctor` reports it.
 */
export async function refuseOutdatedCluster(options: OutdatedClusterOptions): Promise<void> {
  const passed = join(options.dataDirectory, PASSED_FILE);
  if (existsSync(passed)) return;

  const outdated = findOutdatedMachines(await runningOutdatedMachines(options));
  options.signal.throwIfAborted();
  if (outdated === undefined) {
    // Without the file, as on a full disk, the next start repeats the check.
    return await replaceFile(passed, "").catch(() => undefined);
  }

  const { reason, hint } = outdated;
  const { slots, dataDirectory } = options;
  const status = await slots?.status();
  if (status?.isTrial && status.running === "passive") {
    const retry = `to retry this release afterwards, delete ${join(dataDirectory, "update/failed.*")}`;
    await slots?.rollBack(
      [reason, hint, ...(slots.kind === "directory" ? [retry] : [])].join("; "),
    );
  }
  throw new NodeError("update-conflict", `cannot join the cluster: ${reason}`, { hint });
}

async function runningOutdatedMachines(options: OutdatedClusterOptions): Promise<MachineRecord[]> {
  const machines = await readMachines(options);
  // Only managers of later releases than the oldest supported one have this capability.
  if (machines.some((machine) => hasCapability(machine, "kept-settings"))) return [];

  const suspects = machines.filter((each) => each.id !== options.machineId && isOutdated(each));
  const running = await Promise.all(suspects.map((each) => runsOutdatedDaemon(each, options)));
  return suspects.filter((_, index) => running[index]);
}

/**
 * A record outlives its daemon until its lease ends, so only the machine can tell. Its address may
 * already be served by a daemon of this release that has not yet replaced the record.
 */
async function runsOutdatedDaemon(
  machine: MachineRecord,
  { tls, signal }: OutdatedClusterOptions,
): Promise<boolean> {
  for (let probes = 0; probes < PROBES_MAX && !signal.aborted; probes++) {
    const { result, headers } = await askHealth(machine, tls);
    if (result === "answers") return headers?.[OLDEST_PEER_HEADER] === undefined;
    if (result === "refused") break;
  }
  return false;
}

/** Reads the machines' records from the store, because the view is still empty. Waits for the store. */
async function readMachines(options: OutdatedClusterOptions): Promise<MachineRecord[]> {
  const { store, keys, log, signal } = options;
  for (;;) {
    try {
      const all = { prefix: true, signal: limited(signal, READ_MS) };
      const { kvs, revision } = await store.range(keys.machine(""), all);
      // The records of a backup may describe a cluster that still runs elsewhere.
      const own = kvs.filter(({ modRevision }) => !isRestoredBetween(modRevision, revision));
      return own.flatMap(({ value }) => decodeRecord("machine", value) ?? []);
    } catch (error) {
      signal.throwIfAborted();
      log.info({ reason: messageOf(error) }, "waiting for the store");
      await sleep(RETRY_MS, signal);
    }
  }
}
