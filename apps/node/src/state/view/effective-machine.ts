import type { MachineRecord, Records } from "../records.js";

/** Returns a machine's own record with the managers' decisions about it applied. */
export function effectiveMachine(
  own: MachineRecord,
  override: Records["override"] | undefined,
  member: Records["member"] | undefined,
): MachineRecord {
  const record = override === undefined ? own : withOverride(own, override);
  if (member?.distant === undefined) return record;

  // A distant machine is not trusted with the fields that attract units, requests or connections.
  // If it is exposed, that includes its own labels.
  const { name, ip, api } = member;
  const trusted = member.distant.exposed ? override?.metadata : record.metadata;
  const labels = Object.keys(trusted ?? {}).filter((key) => Object.hasOwn(record.metadata, key));
  return { ...record, name, ip, api, worker: true, distant: { labels } };
}

function withOverride(own: MachineRecord, override: Records["override"]): MachineRecord {
  const { metadata: changed, ...rest } = override;
  const all = Object.entries({ ...own.metadata, ...changed });
  const metadata = Object.fromEntries(all.filter(([, value]) => value !== ""));
  return { ...own, ...rest, metadata };
}
