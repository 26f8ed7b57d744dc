import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { startStore } from "@flotilla/kv";
import { connect } from "@flotilla/kv/client";
import { expect, it, onTestFinished } from "vitest";
import { compactionFindings, ifStoreAnswers } from "../../features/operations/findings.js";
import { runChecks } from "./checks.js";

it("reports a check that throws or hangs, and keeps the findings of the others", async () => {
  const cancel = new AbortController();
  const checks = [
    () => [{ code: "found" }],
    () => {
      throw new Error("broken");
    },
    () => new Promise(() => setImmediate(() => cancel.abort(new Error("too slow")))),
  ];
  expect(await runChecks(checks, "n1", cancel.signal)).toMatchObject([
    { code: "found" },
    { code: "check-failed", where: "n1", what: expect.stringContaining("broken") },
    { code: "check-failed", where: "n1", what: expect.stringContaining("too slow") },
  ]);
});

it("reports a long history only if it was never compacted", async () => {
  const member = await startStore({ listenClientUrls: ["http://127.0.0.1:0"] });
  onTestFinished(() => member.stop());
  await using client = connect({ endpoints: member.clientUrls, timeoutMs: 60_000 });
  const options = { signal: new AbortController().signal, revisionsMax: 5 };
  const check = () => compactionFindings(client, "key", options);
  expect(await check()).toEqual([]);
  for (let i = 0; i < 10; i++) await client.put("key", "");
  expect(await check()).toMatchObject([{ code: "store-not-compacted" }]);
  await client.compact(3);
  expect(await check()).toEqual([]);
});

it("gives up on a store that accepts connections but never answers", async () => {
  const server = createServer((socket) => socket.on("error", () => undefined).resume());
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const { port } = server.address() as AddressInfo;
  await using client = connect({ endpoints: [`http://127.0.0.1:${port}`], timeoutMs: 600_000 });
  const check = (signal: AbortSignal) => compactionFindings(client, "key", { signal });
  const { signal } = new AbortController();
  expect(await ifStoreAnswers(signal, check, 20)).toEqual([]);
  await expect(ifStoreAnswers(signal, () => Promise.reject(new Error("bug")))).rejects.toThrow();
});
