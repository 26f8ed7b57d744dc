import { sleep } from "@flotilla/internal";
import type { KeyValue, RequestOp } from "@flotilla/kv";
import { waitFor } from "@flotilla/test-support";
import { registryKeys, splitKey } from "../../src/state/keys.js";
import { decodeRecord, encodeRecord } from "../../src/state/records.js";
import { putOp, unitHash } from "../../src/state/writes/registry.js";

const keys = registryKeys("/flotilla/");

/** Two puts per unit fit etcd's default --max-txn-ops. */
const UNITS_PER_TXN = 50;
/** The polls count towards the idle load of the store. */
const POLL_MS = 5_000;
/** The instances of one service. */
const INSTANCES = 100;

/** The metadata keeps the unit off the manager, which would really start it. */
const CONTENT = `[Unit]
Description=Simulated service %i

[Service]
ExecStart=/bin/sleep infinity
Restart=always

[X-Fleet]
MachineMetadata=simulated=yes
`;

/** Tells whether a controller leader has been elected. */
export async function hasLeader(store: KeyValue): Promise<boolean> {
  return (await store.get(keys.engine)) !== null;
}

/** Writes the records of `count` launched units as the API does, as fast as the store accepts them. */
export async function submitUnits(store: KeyValue, count: number): Promise<void> {
  const unit = encodeRecord("unit", { content: CONTENT, hash: unitHash(CONTENT) });
  const desired = encodeRecord("desired", { state: "launched" });
  for (let first = 0; first < count; first += UNITS_PER_TXN) {
    const success: RequestOp[] = [];
    for (let i = first; i < Math.min(count, first + UNITS_PER_TXN); i++) {
      const name = `app${Math.floor(i / INSTANCES)}@${i % INSTANCES}.service`;
      success.push(putOp(keys.unit(name), unit), putOp(keys.desired(name), desired));
    }
    // The client drops a connection to a stalled store. Repeating these puts is harmless.
    await waitFor("the store to accept units", () => store.txn({ compare: [], success }));
  }
}

/**
 * Reports each machine whose record is deleted, until the signal aborts. It polls, because compaction
 * can overtake a quiet watch. A machine that has registered again has a new create revision.
 */
export async function watchDeaths(
  store: KeyValue,
  signal: AbortSignal,
  onDeath: (id: string) => void,
): Promise<void> {
  let known = new Map<string, number>();
  while (!signal.aborted) {
    const { kvs } = await waitFor("the store to list machines", () =>
      store.range(keys.machine(""), { prefix: true, keysOnly: true }),
    );
    const alive = new Map(kvs.map(({ key, createRevision }) => [partsOf(key)[1]!, createRevision]));
    for (const [id, created] of known) if (alive.get(id) !== created) onDeath(id);
    known = alive;
    await sleep(POLL_MS, signal);
  }
}

/**
 * Checks in the store that each of `count` units is active on exactly one machine, the live one that
 * it is scheduled to.
 */
export async function verifyUnits(
  store: KeyValue,
  count: number,
  live: ReadonlySet<string>,
): Promise<void> {
  const schedule = await store.range(keys.schedule(""), { prefix: true });
  const places = new Map(
    schedule.kvs.map(({ key, value }) => [partsOf(key)[1], decodeRecord("schedule", value)]),
  );
  const { kvs } = await store.range(`${keys.prefix}states/`, { prefix: true });
  for (const { key, value } of kvs) {
    const [, name, machine = ""] = partsOf(key);
    const isPlaced = live.has(machine) && places.get(name)?.machine === machine;
    if (isPlaced && decodeRecord("state", value)?.active === "active") continue;
    throw new Error(`${name} is misplaced or inactive on machine ${machine}`);
  }
  if (kvs.length !== count) throw new Error(`the store has ${kvs.length} of ${count} unit states`);
}

function partsOf(key: Uint8Array): readonly string[] {
  return splitKey(keys, Buffer.from(key).toString("utf8"));
}
