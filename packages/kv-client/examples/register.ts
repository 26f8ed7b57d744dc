import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "@flotilla/kv-client";
import { openSession } from "@flotilla/kv-client/recipes";

const kv = connect({ endpoints: process.argv.slice(2) }); // such as http://10.0.0.1:2379
const key = "services/web/1";

async function register(): Promise<void> {
  // The session renews its lease, so the key stays until this process dies.
  const session = await openSession(kv, { ttl: 5 });
  try {
    const { revision } = await kv.put(key, "10.0.0.7:8080", { lease: session.lease });
    console.log("registered");
    // Return if the key is deleted, or if a long outage loses the lease.
    const changes = kv.watch(key, { startRevision: revision + 1, signal: session.lost });
    for await (const { events } of changes) {
      if (events.some(({ type }) => type === "delete")) return;
    }
  } finally {
    await session.close();
  }
}

for (;;) {
  await register().catch((error) => console.error(String(error)));
  await sleep(1_000);
}
