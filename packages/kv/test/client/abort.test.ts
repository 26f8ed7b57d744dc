import { freePorts } from "@flotilla/test-support";
import { expect, onTestFinished, test } from "vitest";
import { connect, type KeyValueClient } from "../../src/client/index.js";
import { startStore } from "../../src/index.js";
import { ownTimeOf } from "../support/own-time.js";
import { startProxies } from "../support/proxy.js";
import { ROOT } from "../support/security.js";

async function firstPart(kv: KeyValueClient, signal: AbortSignal): Promise<void> {
  for await (const _ of kv.rangeStream("a", { signal })) return;
}

const calls: Readonly<
  Record<string, (kv: KeyValueClient, signal: AbortSignal) => Promise<unknown>>
> = {
  get: (kv, signal) => kv.get("a", { signal }),
  put: (kv, signal) => kv.put("a", "1", { signal }),
  rangeStream: firstPart,
  leaseKeepAlive: (kv, signal) => kv.leaseKeepAlive(1n, { signal }),
  status: (kv, signal) => kv.status(kv.endpoints[0]!, { signal }),
};

test.each([
  { what: "the login", auth: ROOT },
  { what: "a sign of life", auth: undefined },
])("calls that wait for $what end at once when they are aborted", async ({ auth }) => {
  await using store = await startStore();
  const [url] = store.clientUrls as [string];
  await using proxies = await startProxies([url, url]);
  for (const proxy of proxies.all) proxy.block();
  await using kv = connect({ endpoints: proxies.urls, ...(auth === undefined ? {} : { auth }) });
  for (const [name, call] of Object.entries(calls)) {
    const reason = new Error("no longer wanted");
    const abort = new AbortController();
    const ended = call(kv, abort.signal).catch((error: unknown) => error);
    setTimeout(() => abort.abort(reason), 20);
    const took = await ownTimeOf(async () => {
      expect(await ended, name).toMatchObject({ code: "cancelled", cause: reason });
    });
    expect(took, name).toBeLessThan(300);
  }
});

test("calls whose signal has aborted before are not made", async () => {
  await using store = await startStore();
  await using kv = connect({ endpoints: store.clientUrls });
  for (const [name, call] of Object.entries(calls)) {
    const ended = call(kv, AbortSignal.abort()).catch((error: unknown) => error);
    expect(await ended, name).toMatchObject({ code: "cancelled" });
  }
  expect(await kv.get("a")).toBeNull();
});

test("one signal may be that of many calls, without a warning", async () => {
  await using store = await startStore();
  await using kv = connect({ endpoints: store.clientUrls });
  const warnings: Error[] = [];
  // Others are not of what happens here.
  const warn = (warning: Error): void => {
    if (warning.name === "MaxListenersExceededWarning") warnings.push(warning);
  };
  process.on("warning", warn);
  onTestFinished(() => void process.off("warning", warn));
  const { signal } = new AbortController();
  const { id } = await kv.leaseGrant(10);
  const many = Array.from({ length: 20 });
  await Promise.all(many.map(() => kv.get("a", { signal })));
  await Promise.all(many.map(() => kv.leaseKeepAlive(id, { signal })));
  expect(warnings).toEqual([]);
});

test("a signal need not be Node's own", async () => {
  await using store = await startStore();
  await using kv = connect({ endpoints: store.clientUrls });
  const listening = { addEventListener: () => {}, removeEventListener: () => {} };
  const signal = { aborted: false, ...listening } as unknown as AbortSignal;
  expect(await kv.get("a", { signal })).toBeNull();
  const { revision } = await kv.put("a", "1", { signal });
  for (const each of [kv, store.local]) {
    const iterator = each.watch("a", { startRevision: revision, signal })[Symbol.asyncIterator]();
    expect((await iterator.next()).value?.revision).toBe(revision);
    await iterator.return?.();
  }
});

test("a call aborted while the server is unreachable reports the connection error", async () => {
  const [port] = await freePorts(1);
  await using kv = connect({ endpoints: [`http://127.0.0.1:${port}`] });
  // One that stood still from its beginning has nothing to say.
  const reported = (): Promise<string> =>
    kv.get("a", { signal: AbortSignal.timeout(500) }).then(String, ({ code, message }) => {
      return `${code}: ${message}`;
    });
  await expect.poll(reported).toMatch(/^cancelled: the call was aborted: .*ECONNREFUSED/);
});
