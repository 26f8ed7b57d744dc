import { expect, test } from "vitest";
import { connect } from "../../src/client/index.js";
import { campaign, put, transaction } from "../../src/recipes/index.js";
import { overdueTimers } from "../support/own-time.js";
import { startProxy } from "../support/proxy.js";
import { STORES } from "./stores.js";

/** https://github.com/microsoft/etcd3/issues/176 and 158: two candidates both thought that they led. */
test.each(STORES)(
  "a leader of $name that is cut off knows it before another leads, and can write nothing after",
  async ({ start }) => {
    await using store = await start(1);
    await using proxy = await startProxy(store.endpoints[0] ?? "");
    await using first = connect({ endpoints: [proxy.url] });
    await using second = connect({ endpoints: store.endpoints });
    const old = await campaign(first, "jobs", "first", { ttl: 3 });
    let lostAt = Number.POSITIVE_INFINITY;
    old.lost.addEventListener("abort", () => {
      lostAt = performance.now();
    });
    const waiting = campaign(second, "jobs", "second", { ttl: 3 });
    proxy.block();
    const next = await waiting;
    await overdueTimers();
    expect(lostAt).toBeLessThan(performance.now());
    expect(next.token).toBeGreaterThan(old.token);

    proxy.heal();
    await using late = connect({ endpoints: store.endpoints });
    const deposed = await transaction(late).when(old.guard()).do(put("result", "old")).commit();
    expect(deposed.succeeded).toBe(false);
    const leading = await transaction(late).when(next.guard()).do(put("result", "new")).commit();
    expect(leading.succeeded).toBe(true);
    await old.resign();
    await next.resign();
  },
);
