import type { FindingCode, KnownFinding } from "@flotilla/client";
import { unitDown } from "@flotilla/client/internal";
import { servicePrefix } from "@flotilla/discovery";
import { type KeyValue, KvError, type KvErrorCode } from "@flotilla/kv";
import type { KeyValueClient } from "@flotilla/kv/client";
import type { UnitStatus } from "@flotilla/supervisor";
import { limited } from "../../limited.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { DISCOVERY_ROOT } from "../../store/discovery-space.js";
import type { NodeStore } from "../../store/node-store.js";
import type { RefusedWrite } from "../../store/refused-writes.js";
import { TXN_OPS_MIN } from "../../store/txn-limit.js";

/** How long one etcd member may take to report its status. */
const STATUS_MS = 2_000;
/** A history of this many revisions that was never compacted is reported. */
const UNCOMPACTED_MAX = 100_000;

/** An OOM kill is reported for this long, which exceeds the default delay of alerts. */
const OOM_MS = 300_000;
const OOM_UNITS_MAX = 10;

const FREE_SPACE =
  "free space with etcdctl compact and etcdctl defrag, or raise the quota; then run etcdctl alarm disarm";
const RESTORE = "restore the store from a backup, or replace the corrupt member";

/** The findings that follow when the store refuses writes. */
const WRITE_FAILURES: readonly FindingCode[] = [
  "store-write-refused",
  "discovery-refused",
  "placement-stalled",
  "controller-failing",
  "task-failing",
];

const HINTS: Partial<Record<KvErrorCode, string>> = {
  "no-space": FREE_SPACE,
  corrupt: RESTORE,
  "prefix-quota": "raise the quota of that key prefix",
  "permission-denied": "give this machine's store user read and write access to that key",
  "too-many-ops": `start etcd with a --max-txn-ops of at least ${TXN_OPS_MIN}`,
  "request-too-large": "start etcd with a higher --max-request-bytes",
};

/** Describes a machine's refused writes: at most one finding for discovery and one for all other keys. */
export function refusalFindings(refused: readonly RefusedWrite[], where: string): KnownFinding[] {
  const kinds = [
    [true, "discovery-refused", "cannot publish DNS records"],
    [false, "store-write-refused", "cannot write to the store"],
  ] as const;
  return kinds.flatMap(([isDiscovery, code, problem]) => {
    const write = refused.find(({ key }) => key.includes(DISCOVERY_ROOT) === isDiscovery);
    if (write === undefined) return [];
    const what = `${problem}: ${write.key} was refused (${write.message})`;
    return {
      severity: "error",
      code,
      where,
      what,
      hint: HINTS[write.code] ?? "check the store's log",
    };
  });
}

/** Finds the store's alarms and, for an external etcd, members that do not answer. */
export async function alarmFindings(
  store: NodeStore,
  signal: AbortSignal,
): Promise<KnownFinding[]> {
  const { member, client, isForeign } = store;
  const alarms: string[] = member?.status().alarms.map(({ type }) => type) ?? [];
  const findings: KnownFinding[] = [];
  const ask = async (endpoint: string): Promise<void> => {
    try {
      const status = await client?.status(endpoint, { signal: limited(signal, STATUS_MS) });
      alarms.push(...(status?.errors ?? []));
    } catch (error) {
      // Newer etcd versions show the status only to root. A manager that is down has its own finding.
      if (!isForeign || (KvError.is(error) && error.code === "permission-denied")) return;
      findings.push({
        severity: "warning",
        code: "store-member-down",
        where: "cluster",
        key: endpoint,
        what: `the etcd member at ${endpoint} does not answer`,
        hint: "start it, or remove it with etcdctl member remove",
      });
    }
  };
  await Promise.all((client?.endpoints ?? []).map(ask));
  const [severity, where] = ["error", "cluster"] as const;
  const explains = [{ codes: WRITE_FAILURES }];
  if (alarms.some((alarm) => /no-?space/i.test(alarm))) {
    const what = "the store has a NOSPACE alarm and refuses writes, so units cannot start or move";
    findings.push({ severity, code: "store-no-space", where, what, hint: FREE_SPACE, explains });
  }
  if (alarms.some((alarm) => /corrupt/i.test(alarm))) {
    const what = "the store has a CORRUPT alarm: its members' data differ";
    findings.push({ severity, code: "store-corrupt", where, what, hint: RESTORE, explains });
  }
  return findings;
}

/** Reports an etcd that has a long history and has never been compacted. `key` is any readable key. */
export async function compactionFindings(
  client: Pick<KeyValueClient, "range">,
  key: string,
  { signal, revisionsMax = UNCOMPACTED_MAX }: { signal: AbortSignal; revisionsMax?: number },
): Promise<KnownFinding[]> {
  try {
    const { revision } = await client.range(key, { revision: 1, serializable: true, signal });
    if (revision <= revisionsMax) return [];
    const what = `etcd has never been compacted and holds ${revision} revisions, so it will run out of space`;
    const hint =
      "start etcd with --auto-compaction-retention=1h, or flotillad with --store-keep-revisions=50000";
    return [{ severity: "warning", code: "store-not-compacted", where: "cluster", what, hint }];
  } catch (error) {
    if (KvError.is(error) && error.code === "compacted") return [];
    throw error;
  }
}

/** Reports machines of another cluster among this cluster's DNS records. */
export async function sharedDomainFindings(
  { store, view, domain }: { store: KeyValue; view: ClusterView; domain: string },
  signal: AbortSignal,
): Promise<KnownFinding[]> {
  const prefix = servicePrefix("machines", domain);
  const { kvs } = await store.range(prefix, { prefix: true, keysOnly: true, signal });
  const ids = kvs.map(({ key }) => Buffer.from(key).toString("utf8").split("/").at(-1) ?? "");
  const unknown = (): string[] =>
    ids.filter(
      (id) => /^[0-9a-f]{32}$/.test(id) && !view.machines.has(id) && !view.records.roster.has(id),
    );
  // A machine may have registered a moment ago.
  if (unknown().length > 0) await view.refresh({ signal });
  if (unknown().length === 0) return [];
  const what = `another cluster in this etcd also publishes ${domain}, so each gets the other's traffic`;
  const hint = "give one of the clusters a different --domain on all of its machines";
  return [{ severity: "error", code: "discovery-shared", where: "cluster", what, hint }];
}

/**
 * Runs a check that reads the store. A store that hangs or refuses access has findings of its own,
 * which would be lost if this check used up all of doctor's time.
 */
export async function ifStoreAnswers(
  cancel: AbortSignal,
  check: (signal: AbortSignal) => Promise<KnownFinding[]>,
  timeoutMs: number = STATUS_MS,
): Promise<KnownFinding[]> {
  const signal = limited(cancel, timeoutMs);
  try {
    return await check(signal);
  } catch (error) {
    if (signal.aborted || KvError.is(error)) return [];
    throw error;
  }
}

/** Reports that the kernel has recently killed processes of a machine's units for lack of memory. */
export function memoryFindings(
  units: readonly Pick<UnitStatus, "name" | "oomKilledAt">[],
  sharedKillAt: number | undefined,
  where: string,
  now: number,
): KnownFinding[] {
  const isRecent = (at: number | undefined): boolean => at !== undefined && now - at < OOM_MS;
  const names = units.filter(({ oomKilledAt }) => isRecent(oomKilledAt)).map(({ name }) => name);
  const more = names.length > OOM_UNITS_MAX ? ` and ${names.length - OOM_UNITS_MAX} more` : "";
  if (names.length === 0 && !isRecent(sharedKillAt)) return [];
  const what = `memory ran out, and the kernel killed processes of ${names.slice(0, OOM_UNITS_MAX).join(", ") || "units without a limit"}${more}`;
  const hint =
    "flotilla top shows what uses it; raise the limit of a unit that has one, or else limit the largest units or add memory";
  const explains = names.map((name) => unitDown(name));
  return [{ severity: "warning", code: "out-of-memory", where, what, hint, explains }];
}
