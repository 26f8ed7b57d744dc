import { expect, test } from "vitest";
import { connect } from "../../src/client/index.js";
import { startProxy } from "../support/proxy.js";
import { STORES } from "./stores.js";

/** https://github.com/microsoft/etcd3/issues/78: after a lost connection nothing came any more. */
test.each(STORES)(
  "a watcher of $name sees what happened while its connection was cut, and while it hung",
  async ({ start }) => {
    await using store = await start(1);
    await using proxy = await startProxy(store.endpoints[0] ?? "");
    await using direct = connect({ endpoints: store.endpoints });
    await using kv = connect({ endpoints: [proxy.url] });
    const { revision } = await direct.put("w/0", "0");
    const iterator = kv
      .watch("w/", { prefix: true, startRevision: revision })
      [Symbol.asyncIterator]();
    const seen: number[] = [];
    const until = async (last: number): Promise<void> => {
      while (seen.at(-1) !== last) {
        const { value } = await iterator.next();
        for (const { kv } of value?.events ?? []) seen.push(kv.modRevision);
      }
    };
    await until(revision);
    for (const fault of ["cut", "block"] as const) {
      proxy[fault]();
      const meanwhile = await direct.put(`w/${fault}`, "1");
      const second = await direct.put(`w/${fault}`, "2");
      proxy.heal();
      await until(second.revision);
      expect(seen).toContain(meanwhile.revision);
    }
    expect(seen).toEqual([0, 1, 2, 3, 4].map((i) => revision + i));
    await iterator.return?.();
  },
);
