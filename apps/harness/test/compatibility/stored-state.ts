import { connect } from "@flotilla/kv/client";
import type { Member } from "../../src/index.js";

/** Keys that a running daemon rewrites: its presence, its units' states and places, its DNS entries. */
const VOLATILE = /^\/(skydns\/|flotilla\/(engine$|machines\/|states\/|schedule\/))/;

/** The durable keys of a member's store, with their values in base64. */
export async function storedKeys(member: Member): Promise<Record<string, string>> {
  await using store = connect({ endpoints: [member.clientUrl] });
  const { kvs } = await store.range("/", { prefix: true });
  const pairs = kvs.map(({ key, value }) => [
    Buffer.from(key).toString(),
    Buffer.from(value).toString("base64"),
  ]);
  return Object.fromEntries(pairs.filter(([key]) => !VOLATILE.test(key!)));
}

/** What the API reports about the stored records. */
export async function reported({ api }: Member) {
  const units = await api.units();
  const [machine] = await api.machines();
  return {
    units: await Promise.all(
      units.map(async ({ name, hash, desired }) => {
        const { content } = await api.unit(name);
        return { name, hash, desired, content };
      }),
    ),
    rollout: await api.rollout("web@.service"),
    tokens: await api.tokens(),
    metadata: machine?.metadata,
  };
}

export async function journalOf({ api }: Member, unit: string) {
  const lines = [];
  for await (const line of api.journal(unit)) lines.push(line);
  return lines;
}
