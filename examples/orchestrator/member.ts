// One member of the orchestrator: node member.js NAME
import { setTimeout as sleep } from "node:timers/promises";
import { createRuntime } from "@flotilla/container";
import { type Registration, register } from "@flotilla/discovery";
import { createImageHook, openImageStore } from "@flotilla/image";
import { createRegistryClient } from "@flotilla/image/registry";
import { startMember } from "@flotilla/kv";
import { connect, jsonOf, type KeyValuePair, textOf } from "@flotilla/kv-client";
import { condition, openSession, put, transaction, watchMap } from "@flotilla/kv-client/recipes";
import { plan, readJob } from "@flotilla/scheduler";
import { createSupervisor } from "@flotilla/supervisor";
import { CLIENT_URLS, LEASE_SECONDS, PEER_URLS } from "./cluster.js";

const self = process.argv[2] ?? "";
const [clientUrl, peerUrls] = [CLIENT_URLS[self], PEER_URLS[self]];
if (!clientUrl || !peerUrls) throw new Error("usage: node member.js a|b|c");
const host = new URL(clientUrl).hostname;
const directory = `data/${self}`;

// The three members form the store.
const member = await startMember({
  name: self,
  storage: { directory: `${directory}/store` },
  listenClientUrls: [clientUrl],
  listenPeerUrls: peerUrls,
  initialCluster: PEER_URLS,
  maxElectionStretch: 5, // keeps the leader on a busy machine
});
await member.ready();
const kv = connect({ endpoints: Object.values(CLIENT_URLS) });

// The supervisor runs this member's units, and the hook gives it their images.
const store = await openImageStore({ directory: `${directory}/images` });
const registry = createRegistryClient();
const supervisor = await createSupervisor({
  directory,
  runtime: await createRuntime({ directory: `${directory}/runtime` }),
  hooks: [createImageHook({ store, registry, directory: `${directory}/changes` })],
  specifiers: { H: host },
});
supervisor.onChange(({ name, sub }) => console.log(`${name}: ${sub}`));

// A member counts while its lease lasts. If that is lost, its containers die with the process.
const session = await openSession(kv, { ttl: LEASE_SECONDS });
session.lost.addEventListener("abort", () => {
  throw session.lost.reason;
});
await kv.put(`cluster/members/${self}`, host, { lease: session.lease });

const running = new Map<string, { text: string; endpoint: Registration | undefined }>();

for await (const state of watchMap(kv, "cluster/")) {
  const units = textsUnder("units/", state);
  const members = [...textsUnder("members/", state).keys()].sort();
  console.log(`members: ${members.join(", ")}`);
  const stored = state.get("placements");
  const placements = new Map(stored ? jsonOf<[string, string][]>(stored) : []);

  // Stop what has moved away, changed or been removed. Then start what is missing.
  for (const [name, { text, endpoint }] of running) {
    if (placements.get(name) === self && units.get(name) === text) continue;
    await endpoint?.deregister();
    await supervisor.unload(name);
    running.delete(name);
  }
  for (const [name, text] of units) {
    if (placements.get(name) !== self || running.has(name)) continue;
    await supervisor.load(name, text).catch(console.error);
    supervisor.start(name).catch(console.error);
    running.set(name, { text, endpoint: await publish(name, text) });
  }

  // Every member plans. The first to write wins, and the others see its placements next.
  const machines = members.map((id) => ({ id }));
  const jobs = [...units].flatMap(([name, text]) => readJob(name, text).job ?? []);
  const { actions } = plan({ machines, units: jobs, placements });
  if (actions.length === 0) continue;
  for (const { type, unit, machine } of actions) {
    if (type === "schedule") placements.set(unit, machine);
    else placements.delete(unit);
  }
  const write = transaction(kv)
    .when(condition("cluster/placements").unchangedSince(stored?.modRevision ?? 0))
    .do(put("cluster/placements", JSON.stringify([...placements])));
  while (!(await write.commit().catch(console.error))) await sleep(1_000);
}

/** Publishes the unit's `Service=` and `Port=` whenever it is active. */
async function publish(name: string, text: string): Promise<Registration | undefined> {
  const { service, port } = readJob(name, text).unit?.flotilla ?? {};
  if (!service || !port) return undefined;
  const check = async () => (await supervisor.status(name))?.active === "active";
  return await register(kv, { service, id: name, host, port, check });
}

/** Returns the values under a prefix, by the rest of their keys. */
function textsUnder(prefix: string, state: ReadonlyMap<string, KeyValuePair>): Map<string, string> {
  const entries = [...state].filter(([key]) => key.startsWith(prefix));
  return new Map(entries.map(([key, pair]) => [key.slice(prefix.length), textOf(pair)]));
}
