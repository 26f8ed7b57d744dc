import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "@flotilla/kv-client";
import { campaign, put, transaction } from "@flotilla/kv-client/recipes";

const kv = connect({ endpoints: process.argv.slice(2) });

async function lead(): Promise<void> {
  // Waits until the earlier candidates have resigned or died.
  const leadership = await campaign(kv, "jobs/leader", `${process.pid}`, { ttl: 5 });
  try {
    console.log("leading");
    while (!leadership.lost.aborted) {
      // The store refuses this write if another process leads by now.
      const write = transaction(kv)
        .when(leadership.guard())
        .do(put("jobs/tick", `${process.pid} ${Date.now()}`));
      if (!(await write.commit()).succeeded) return;
      await sleep(1_000);
    }
  } finally {
    await leadership.resign();
  }
}

for (;;) {
  await lead().catch((error) => console.error(String(error)));
  await sleep(1_000);
}
