import { mkdir, readdir, readFile, writeFile } from "node:fs/promises";
import { expect, test } from "vitest";
import { connect } from "../src/client/index.js";
import { type AuditEntry, startStore } from "../src/index.js";
import { temporaryDirectory } from "./support/temporary.js";

test("who did what to which keys, from where and with what outcome; never values or passwords", async () => {
  const entries: AuditEntry[] = [];
  const audit = { to: (entry: AuditEntry) => entries.push(entry), level: "all" as const };
  await using store = await startStore({ audit });
  const endpoints = store.clientUrls;
  await using root = connect({ endpoints, auth: { username: "root", password: "hidden" } });
  await root.auth.addUser("root", "hidden");
  await root.auth.grantRole("root", "root");
  await root.auth.addUser("ann", "hidden");
  await root.auth.enable();
  await using ann = connect({ endpoints, auth: { username: "ann", password: "hidden" } });
  // With this it learns that it has to log in.
  await root.get("a/1");
  entries.length = 0;
  await root.put("a/1", "hidden");
  await expect(ann.delete("a/", { prefix: true })).rejects.toMatchObject({
    code: "permission-denied",
  });
  await expect(ann.watch("b")[Symbol.asyncIterator]().next()).rejects.toThrow();
  const request = { key: Buffer.from("a/2"), value: Buffer.from("hidden") };
  const key = Buffer.from([0xff, 0x41]);
  await root.txn({
    compare: [{ key, result: "equal", target: "version", revision: 0 }],
    success: [{ type: "put", request }],
  });
  await root.get("a/1");
  await root.auth.changePassword("ann", "hidden");
  await store.local.put("a/3", "not told");
  const reported = entries.filter(({ method }) => method !== "Auth.Authenticate");
  expect(reported.map(({ user, method, outcome }) => `${user} ${method} ${outcome}`)).toEqual([
    "root KV.Put OK",
    "ann KV.DeleteRange PermissionDenied",
    ...reported
      .filter(({ method }) => method === "Watch.Watch")
      .map(() => "ann Watch.Watch PermissionDenied"),
    "root KV.Txn OK",
    "root KV.Range OK",
    "root Auth.UserChangePassword OK",
  ]);
  expect(reported[0]).toMatchObject({
    keys: [{ key: "a/1" }],
    from: expect.stringMatching(/^127/),
  });
  expect(reported[1]).toMatchObject({ keys: [{ key: "a/", rangeEnd: "a0" }] });
  expect(reported.at(-3)?.keys).toEqual([{ key: "\\xffA" }, { key: "a/2" }]);
  expect(reported.at(-1)).toMatchObject({ request: { name: "ann" } });
  expect(JSON.stringify(entries)).not.toContain("hidden");
});

test("a failure to create the next file does not delete rotated files", async () => {
  await using directory = await temporaryDirectory();
  const file = `${directory.path}/audit.jsonl`;
  // In the way of the new file.
  await mkdir(`${file}.next`);
  await writeFile(`${file}.1`, "old\n");
  const store = await startStore({ audit: { to: { file, maxBytes: 500, keep: 1 } } });
  await using kv = connect({ endpoints: store.clientUrls });
  for (let n = 0; n < 20; n++) await kv.put(`a/${n}`, "");
  await store.stop();
  expect(await readFile(`${file}.1`, "utf8")).toBe("old\n");
  expect(await readFile(file, "utf8")).toContain("a/0");
});

test("a failed rotation deletes no rotated file and leaks no descriptors", async () => {
  await using directory = await temporaryDirectory();
  const file = `${directory.path}/audit.jsonl`;
  // In the way of the old file.
  await mkdir(`${file}.0/full`, { recursive: true });
  await writeFile(`${file}.1`, "old\n");
  const store = await startStore({ audit: { to: { file, maxBytes: 500, keep: 1 } } });
  await using kv = connect({ endpoints: store.clientUrls });
  for (let n = 0; n < 10; n++) await kv.put(`a/${n}`, "");
  const open = (await readdir("/dev/fd")).length;
  for (let n = 0; n < 20; n++) await kv.put(`b/${n}`, "");
  expect((await readdir("/dev/fd")).length).toBeLessThan(open + 10);
  await store.stop();
  expect(await readFile(`${file}.1`, "utf8")).toBe("old\n");
});

test("only changes of chosen keys, in files that are bounded", async () => {
  await using directory = await temporaryDirectory();
  const file = `${directory.path}/audit.jsonl`;
  const store = await startStore({
    audit: { to: { file, maxBytes: 2000, keep: 2 }, prefixes: ["a/"] },
  });
  await using kv = connect({ endpoints: store.clientUrls });
  for (let n = 0; n < 100; n++) {
    await kv.put(`a/${n}`, "");
    await kv.put(`b/${n}`, "");
    await kv.get(`a/${n}`);
  }
  await store.stop();
  expect((await readdir(directory.path)).sort()).toEqual([
    "audit.jsonl",
    "audit.jsonl.1",
    "audit.jsonl.2",
  ]);
  const texts = await Promise.all(["", ".1", ".2"].map((end) => readFile(`${file}${end}`, "utf8")));
  for (const text of texts) expect(text.length).toBeLessThanOrEqual(2000);
  const keys = texts
    .toReversed()
    .flatMap((text) => text.trim().split("\n"))
    .map((line) => (JSON.parse(line) as AuditEntry).keys?.[0]?.key);
  expect(keys.at(-1)).toBe("a/99");
  expect(keys).toEqual(keys.map((_, i) => `a/${100 - keys.length + i}`));
});
