import { once } from "node:events";
import { expect, test } from "vitest";
import { connect } from "../../src/client/index.js";
import { openSession } from "../../src/recipes/index.js";
import { orderOfLoss } from "../support/order-of-loss.js";
import { startProxy } from "../support/proxy.js";
import { STORES } from "./stores.js";

/**
 * https://github.com/microsoft/etcd3/issues/110, 50 and 13: a lease was gone, and nobody was told, or
 * its renewal was tried for ever.
 */
test.each(STORES)(
  "the loss of a lease of $name is told, once, and before the store lets it end",
  async ({ start }) => {
    await using store = await start(1);
    await using proxy = await startProxy(store.endpoints[0] ?? "");
    await using direct = connect({ endpoints: store.endpoints });
    await using kv = connect({ endpoints: [proxy.url] });

    const revoked = await openSession(kv, { ttl: 3 });
    await direct.leaseRevoke(revoked.lease);
    if (!revoked.lost.aborted) await once(revoked.lost, "abort");
    expect(revoked.lost.reason).toMatchObject({ code: "lease-not-found" });
    await revoked.close();

    const cutOff = await openSession(kv, { ttl: 3 });
    const { revision } = await direct.put("mine", "1", { lease: cutOff.lease });
    proxy.block();
    expect(await orderOfLoss(cutOff, direct, "mine", revision)).toEqual(["lost", "ended"]);
    proxy.heal();
    await cutOff.close();
  },
);
