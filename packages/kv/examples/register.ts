import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "@flotilla/kv/client";
import { openSession } from "@flotilla/kv/recipes";

const kv = connect({ endpoints: process.argv.slice(2) }); // such as http://10.0.0.1:2379
for (;;) {
  try {
    // The session renews its lease, so the key stays until this process dies.
    await using session = await openSession(kv, { ttl: 5 });
    await kv.put("services/web/1", "10.0.0.7:8080", { lease: session.lease });
    console.log("registered");
    // A long outage loses the lease. Then register again.
    if (!session.lost.aborted) await once(session.lost, "abort");
  } catch (error) {
    console.error(String(error));
    await sleep(1_000);
  }
}
