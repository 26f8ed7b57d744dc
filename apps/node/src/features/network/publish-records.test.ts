import { expect, it } from "vitest";
import { publishRecords } from "./publish-records.js";

const PEER = { endpoint: "10.0.0.1", addresses: [], controlPorts: [] };

/** Publishes the attachments of these units to a store that refuses the key `bad/m`. */
async function publish(units) {
  const requests = [];
  const store = {
    async txn({ success }) {
      const keys = success.map(({ request }) =>
        Buffer.from(request.key).toString().replace("/m", ""),
      );
      if (keys.includes("bad")) throw new Error("refused");
      return { revision: requests.push(keys) };
    },
  };
  const view = {
    machines: new Set(["m"]),
    records: { attachment: new Map(), networkPeer: new Map([["m", { value: PEER }]]) },
    reaches: async () => undefined,
  };
  const target = { store, view, keys: { of: (_, name) => name }, machineId: "m" };
  const record = { address: "10.210.1.2", networks: [], names: [], links: [], ports: [] };
  const attachments = new Map(units.map((unit) => [unit, { ...record, healthy: false }]));
  const error = await publishRecords(target, PEER, attachments, new AbortController().signal).catch(
    ({ message }) => message,
  );
  return { requests, error };
}

it("writes up to 100 records in one transaction", async () => {
  const units = Array.from({ length: 130 }, (_, index) => `u${index}`);
  expect(await publish(units)).toEqual({ requests: [units.slice(0, 100), units.slice(100)] });
});

it("writes the other records if the store refuses one", async () => {
  expect(await publish(["a", "bad", "b"])).toEqual({ requests: [["a"], ["b"]], error: "refused" });
});
