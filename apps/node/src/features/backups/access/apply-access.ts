import type { KeyValue } from "@flotilla/kv";
import { NodeError } from "../../../errors.js";
import { textOf } from "../../../state/records.js";
import { closeRoutes } from "../../ingress/index.js";
import { withoutRevoked } from "../../projects/index.js";
import { parseClusterKey, referenceOf, sealWith, valueId, valueKey } from "../../secrets/index.js";
import type { Manifest } from "../cluster-state.js";
import { RecordEditor } from "../recovery/saved-store.js";
import type { AccessState, Folder } from "./access-state.js";

/** Takes from a saved store the access that a later state lacks. Returns notes for the user. */
export async function applyAccess(
  store: KeyValue,
  { keyPrefix, clusterKey }: Pick<Manifest, "keyPrefix" | "clusterKey">,
  access: AccessState,
): Promise<string[]> {
  const records = new RecordEditor(store, keyPrefix);
  const key = parseClusterKey(clusterKey);
  if (key === undefined) throw new NodeError("failed", "the backup has no valid cluster key");
  // The cluster may have rotated its key since, so values are encrypted with the backup's.
  const putSealed = (storeKey: string, value: Uint8Array): Promise<unknown> =>
    store.put(storeKey, sealWith(key, records.keys, storeKey, value));

  for (const folder of access.folders) await carryFolder(store, folder);
  for (const [id, member] of Object.entries(access.removedMembers)) {
    await records.put("member", id, member);
    await records.delete("roster", id);
  }
  for (const [storeKey, authority] of Object.entries(access.authorities)) {
    await putSealed(storeKey, Buffer.from(authority));
  }

  const secrets = await records.list("secret");
  for (const { name, version, value } of access.users) {
    const known = secrets.get(name);
    if (known?.versions.at(-1) === version) continue;
    const id = valueId(referenceOf("secret", name), version);
    await putSealed(valueKey(records.keys, id), Buffer.from(value, "base64"));
    const versions = [...(known?.versions ?? []).filter((one) => one !== version), version];
    const now = Date.now();
    await records.put("secret", name, { createdAt: now, ...known, versions, updatedAt: now });
  }
  return [...(await revokeGrants(records, access)), ...(await protectRoutes(records, access))];
}

async function carryFolder(store: KeyValue, { prefix, carried, records }: Folder): Promise<void> {
  const { kvs } = await store.range(prefix, { prefix: true });
  const present = new Map(kvs.map(({ key, value }) => [textOf(key), textOf(value)]));
  if (carried !== "writes") {
    for (const key of present.keys()) if (!Object.hasOwn(records, key)) await store.delete(key);
  }
  if (carried === "deletions") return;
  for (const [key, value] of Object.entries(records)) {
    if (present.get(key) !== value) await store.put(key, value);
  }
}

async function revokeGrants(records: RecordEditor, { projects }: AccessState): Promise<string[]> {
  const notes: string[] = [];
  const owners = [...(await records.list("owner"))];
  for (const [name, stored] of await records.list("project")) {
    const later = projects.find((one) => one.name === name);
    const owned = owners.flatMap(([id, { project }]) => (project === name ? id : []));
    const { record, revoked, released } = withoutRevoked(stored, later, owned);
    if (revoked.length + released.length === 0) continue;

    await records.put("project", name, record);
    for (const id of released) await records.delete("owner", id);
    const lost = new Set([...revoked, ...released.map((id) => id.replace("host/", ""))]);
    notes.push(`Since the backup, project ${name} has lost its grants of ${[...lost].join(", ")}.`);
  }
  return notes;
}

async function protectRoutes(records: RecordEditor, access: AccessState): Promise<string[]> {
  const { holds, closed, closures } = closeRoutes(access.protection, {
    units: await records.list("unit"),
    holds: await records.list("ingressHold"),
    projects: new Set((await records.list("project")).keys()),
  });
  for (const [project, hold] of holds) await records.put("ingressHold", project, hold);
  for (const [owner, closure] of closures) await records.put("ingressClosure", owner, closure);

  const notes = [...holds.keys()].map(
    (project) =>
      `The routes of project ${project} keep the protection that they got after the backup.`,
  );
  const desired = await records.list("desired");
  for (const { unit, reason } of closed) {
    const wanted = desired.get(unit);
    if (wanted === undefined || wanted.state === "inactive") continue;
    await records.put("desired", unit, { ...wanted, state: "inactive" });
    notes.push(`${unit} was unloaded, because ${reason}. Deploy its newest files to start it.`);
  }
  return notes;
}
