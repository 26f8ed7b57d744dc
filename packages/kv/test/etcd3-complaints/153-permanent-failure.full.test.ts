import { expect, test } from "vitest";
import { connect } from "../../src/client/index.js";
import { startProxies } from "../support/proxy.js";
import { STORES } from "./stores.js";

/** https://github.com/microsoft/etcd3/issues/153: once all endpoints had been down, it never recovered. */
test.each(STORES)(
  "a client of $name goes on after all endpoints were down for longer than any pause of its own",
  async ({ start }) => {
    await using store = await start(3);
    await using proxies = await startProxies(store.endpoints);
    await using kv = connect({ endpoints: proxies.urls, timeoutMs: 1000 });
    await using direct = connect({ endpoints: store.endpoints });
    const { revision } = await direct.put("before", "1");
    const iterator = kv.watch("after", { startRevision: revision })[Symbol.asyncIterator]();
    const next = iterator.next();
    for (const proxy of proxies.all) proxy.cut();
    const downSince = performance.now();
    let failures = 0;
    while (performance.now() - downSince < 4000) {
      await expect(kv.put("during", "1")).rejects.toMatchObject({ status: "Unavailable" });
      failures++;
    }
    expect(failures).toBeGreaterThan(1);
    for (const proxy of proxies.all) proxy.heal();
    // The next call tries all endpoints, however long they were passed over.
    await expect.poll(() => kv.put("after", "1").then(() => true, String)).toBe(true);
    // More than one where a write that failed as `Unavailable` was executed, as it may have been.
    expect((await next).value?.events.length).toBeGreaterThan(0);
    await iterator.return?.();
  },
);
