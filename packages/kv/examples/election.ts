import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "@flotilla/kv/client";
import { campaign, put, transaction } from "@flotilla/kv/recipes";

const kv = connect({ endpoints: process.argv.slice(2) });
for (;;) {
  try {
    // Waits until the earlier candidates have resigned or died.
    await using leadership = await campaign(kv, "jobs/leader", `${process.pid}`, { ttl: 5 });
    console.log("leading");
    while (!leadership.lost.aborted) {
      // The store refuses this write if another process leads by now.
      const write = transaction(kv)
        .when(leadership.guard())
        .do(put("jobs/tick", `${Date.now()}`));
      if (!(await write.commit()).succeeded) break;
      await sleep(1_000);
    }
  } catch (error) {
    console.error(String(error));
    await sleep(1_000);
  }
}
