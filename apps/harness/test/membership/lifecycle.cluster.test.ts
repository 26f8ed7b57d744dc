import { cpSync, existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { connect } from "@flotilla/kv/client";
import { afterAll, beforeAll, expect, it } from "vitest";
import { waitFor } from "../../src/index.js";
import { run } from "../run.js";
import { GLOBAL_UNIT, type Machine, Site } from "./machines.js";

// The tests share one cluster and run in order.
const site = new Site();
let n1: Machine, n2: Machine, n3: Machine;
let token: string;

beforeAll(async () => {
  [n1, n2, n3] = [await site.local("n1"), await site.local("n2"), await site.local("n3")];
  token = await n1.init("--enable-v2");
  await n1.api.put("all.service", { content: GLOBAL_UNIT, desired: "launched" });
});
afterAll(() => site[Symbol.asyncDispose]());

const hasCaKey = ({ data }) => existsSync(join(data, "pki/ca.key"));

async function filesWith(directory, text) {
  const { stdout } = await run("grep", ["-rlF", "--devices=skip", "-e", text, directory]);
  return stdout.split("\n").filter(Boolean);
}

it("keeps the second manager a learner, and adds workers with a worker token", async () => {
  const [, forWorkers] = /^flotillad join (\S+)\n$/.exec(await n1.ok("machine", "token"))!;
  await Promise.all([n2.join(token), n3.join(forWorkers)]);
  await n1.sees("voter up", "learner up", "worker up");
  const listed = await n3.ok("machine", "ls");
  expect(listed).toMatch(/^n2\s+manager\s+learner\s+up\s+127\.0\.0\.1/m);
  const [, version] = /version (\S+)/.exec(await n3.ok("version"))!;
  expect(/^n2\s.*\s(\S+)$/m.exec(listed)?.[1]).toBe(version);
  expect([n1, n2, n3].map(hasCaKey)).toEqual([true, true, false]);
});

it("passes --enable-v2 on to the machines that join", () => {
  for (const { data } of [n2, n3]) {
    const { options } = JSON.parse(readFileSync(join(data, "setup.json"), "utf8"));
    expect(options["enable-v2"]).toBe("true");
  }
});

it("stores neither a token's secret nor the plain CA key in the cluster", async () => {
  const backup = join(n1.home, "backup.db");
  await waitFor("the encrypted CA", async () => {
    await n1.ok("kv", "save", backup);
    return readFileSync(backup).includes("pki/authority");
  });
  const secret = Buffer.from(token.slice("flj1_".length), "base64url").toString("hex", 4, 20);
  const keyLine = readFileSync(join(n1.data, "pki/ca.key"), "utf8").split("\n")[2];
  for (const text of [token, secret, keyLine])
    expect(readFileSync(backup).includes(text)).toBe(false);
  expect(await filesWith(n1.data, secret)).toEqual([]);
  expect(await filesWith(n1.data, keyLine)).toEqual([join(n1.data, "pki/ca.key")]);
});

it("refuses revoked and expired tokens, and names that are taken", async () => {
  const { membership } = n1.api;
  const revoked = await membership.createJoinToken({ role: "worker" });
  const expired = await membership.createJoinToken({ role: "worker", ttlMs: 1 });
  await n1.ok("machine", "token", "revoke", revoked.token);
  const listed = (await membership.joinTokens()).map(({ role }) => role);
  expect(listed).toEqual(["auto", "worker"]);
  const [a, b, c] = [await site.local("a"), await site.local("b"), await site.local("n2")];
  const results = await Promise.all([
    a.setUp("join", revoked.token),
    b.setUp("join", expired.token),
    c.setUp("join", token),
  ]);
  expect(results).toMatchObject([
    { code: 1, stderr: expect.stringContaining("unknown, revoked or expired") },
    { code: 1, stderr: expect.stringContaining("the join token expired at") },
    { code: 1, stderr: expect.stringContaining("already has a machine named n2") },
  ]);
  expect(await membership.members()).toHaveLength(3);
});

it("gives a laptop a context with a role, until it is revoked", async () => {
  const laptop = await site.local("laptop");
  const line = await n2.ok("context", "create", "ci", "--role", "deploy");
  await laptop.ok(...line.trim().split(" ").slice(1));
  const [listed, refused] = await Promise.all([
    laptop.ok("list-unit-files"),
    laptop.flotilla("machine", "token"),
  ]);
  expect(listed).toContain("all.service");
  expect(refused).toMatchObject({ code: 1, stderr: expect.stringContaining("deploy") });
  await n1.ok("context", "revoke", "ci");
  expect(await laptop.flotilla("list-unit-files")).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("revoked"),
  });
});

it("refuses copies of running machines", async () => {
  const before = await n1.pidsOf("all.service", 3);
  const refusals = [n2, n3].map(async (original) => {
    const clone = await site.local(original.name);
    for (const name of ["machine-id", "directory-id", "cluster-id", "setup.json", "pki"]) {
      cpSync(join(original.data, name), join(clone.data, name), { recursive: true });
    }
    // The manager's copy keeps the original's addresses, and the worker's has its own.
    return await clone.flotillad(...(original === n2 ? [`--data-dir=${clone.data}`] : clone.flags));
  });
  expect(await Promise.all(refusals)).toMatchObject([
    { code: 1, stderr: expect.stringContaining("is in use by n2") },
    { code: 1, stderr: expect.stringContaining("is in use by n3") },
  ]);
  expect(await n1.pidsOf("all.service", 3)).toEqual(before);
});

it("promotes and demotes without restarting units or leaving two voters", async () => {
  const before = await n1.pidsOf("all.service", 3);
  await n1.ok("machine", "promote", "n3");
  await n1.sees("voter up", "voter up", "voter up");
  expect(hasCaKey(n3)).toBe(true);
  await n2.ok("machine", "demote", "n1");
  await n2.sees("voter up", "learner up", "worker up");
  expect([hasCaKey(n1), existsSync(join(n1.data, "store"))]).toEqual([false, false]);
  expect(await n2.pidsOf("all.service", 3)).toEqual(before);
});

it("locks a removed machine out, and keeps the last manager", async () => {
  await n2.ok("machine", "remove", "n3");
  expect(await n3.daemon!.exited).toMatchObject({ code: 78 });
  expect(hasCaKey(n3)).toBe(false);
  await n1.sees("voter up", "worker up");

  await using store = connect({ endpoints: [n2.addresses.clientUrl], tls: n3.tls });
  await expect(store.get("/flotilla/cluster")).rejects.toThrow(/removed/);
  const removed = { code: 78, stderr: expect.stringContaining("n3 was removed") };
  expect(await n3.flotillad(`--data-dir=${n3.data}`)).toMatchObject(removed);
  await expect(n2.api.membership.setRole(n2.id, "worker")).rejects.toThrow(/cannot do without n2/);
});
