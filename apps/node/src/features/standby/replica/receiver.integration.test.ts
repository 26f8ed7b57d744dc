import { once } from "node:events";
import { createServer, request } from "node:http";
import { expect, it, onTestFinished } from "vitest";
import { Receiver } from "./receiver.js";

const home = { machine: "primary", id: "copy", epoch: 1, standby: { machine: "standby" } };
const records = {
  volume: new Map([["data", { value: home }]]),
  standbyReport: new Map(),
  volumeMove: new Map(),
  volumeLease: new Map(),
};

it("a promotion does not wait for a transfer whose primary has gone silent", async () => {
  const { promise: begun, resolve: hasBegun } = Promise.withResolvers<void>();
  const pool = {
    directoryOf: async () => "/nonexistent",
    list: async () => [],
    delete: async () => {},
    reserve: async () => void setImmediate(hasBegun),
  };
  const view = {
    records,
    isUnreadable: () => false,
    isAbsent: (kind, name) => !records[kind].has(name),
    reaches: async () => {},
  };
  const context = { view, machineId: "standby", volumes: { pool } };
  const receiver = new Receiver(context, { settle: async () => {} });
  const handlers = new Map();
  const router = { on: (route, handler) => handlers.set(route.split(" ")[0], handler) && router };
  receiver.addRoutes(router);
  const server = createServer((request, response) =>
    handlers.get("PUT")({
      request,
      response,
      signal: new AbortController().signal,
      parameters: { name: "data", id: "0123456789abcdef" },
      query: new URLSearchParams("epoch=1"),
      caller: { machineId: "primary" },
    }),
  );
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close().closeAllConnections());

  const upload = request({ host: "127.0.0.1", port: server.address().port, method: "PUT" });
  const closed = new Promise((resolve) => upload.on("close", resolve));
  upload
    .on("error", () => {})
    .on("response", (response) => response.on("error", () => {}).resume());
  upload.flushHeaders();
  await begun;

  expect(await receiver.exclusively("data", async () => "promoted")).toBe("promoted");
  await closed;
});
