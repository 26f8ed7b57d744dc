import { execFile } from "node:child_process";
import { createHash } from "node:crypto";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import type { AuthAction, PlainCommand } from "@flotilla/kv-client/internal";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { saveAuth } from "../auth/auth-records.js";
import { AuthState } from "../auth/auth-state.js";
import { PageSource } from "../bbolt/page-source.js";
import { applyCommand } from "../store/apply.js";
import { hashSteps } from "../store/hash.js";
import { toKey } from "../store/key-range.js";
import { Keyspace } from "../store/keyspace.js";
import { LeaseTable } from "../store/lease-table.js";
import { withoutPrefetch } from "../store/snapshot/writer.js";
import { finish } from "../store/turns.js";
import { readEtcdFile } from "./read-etcd-file.js";
import { writeEtcdFile } from "./write-etcd-file.js";

const run = promisify(execFile);
const bytes = (text: string): Uint8Array => Buffer.from(text);
type DataCommand = Exclude<PlainCommand, { type: "auth" | "alarm" | "limit" }>;
const put = (key: string, value: string, lease = 0n): DataCommand => ({
  type: "put",
  request: { key: bytes(key), value: bytes(value), lease },
});
const remove = (key: string): DataCommand => ({ type: "delete", request: { key: bytes(key) } });

let directory: string;

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), "etcd-file-"));
});

afterEach(() => rm(directory, { recursive: true }));

function keyspaceOf(commands: readonly DataCommand[]): Keyspace {
  const keyspace = new Keyspace();
  for (const command of commands) {
    applyCommand(keyspace, command, 1, undefined);
  }
  return keyspace;
}

async function save(keyspace: Keyspace, auth = new AuthState()): Promise<string> {
  const { revision, compactRevision } = keyspace;
  const moment = { revision, compactRevision, appliedIndex: 9, appliedTerm: 2 };
  const state = {
    ...moment,
    leases: keyspace.leases,
    auth: saveAuth(auth),
    alarms: [],
    limits: [],
  };
  const members = [
    { id: 2n ** 63n + 1n, name: "a", peerUrls: ["http://h:1"], clientUrls: [], learner: false },
  ];
  const content = Buffer.concat([
    ...withoutPrefetch(writeEtcdFile(keyspace, state, { members, version: "3.5.0" })),
  ]);
  const file = join(directory, "snapshot.db");
  await writeFile(file, Buffer.concat([content, createHash("sha256").update(content).digest()]));
  return file;
}

async function load(file: string): Promise<Awaited<ReturnType<typeof readEtcdFile>>> {
  await using source = await PageSource.open(file);
  return await readEtcdFile(source);
}

function hashVersions(keyspace: Keyspace, revision: number): number {
  return finish(hashSteps(keyspace, { revision, compactRevision: keyspace.compactRevision }));
}

async function roundTrip(keyspace: Keyspace): Promise<Keyspace> {
  const loaded = (await load(await save(keyspace))).keyspace;
  expect(loaded.revision).toBe(keyspace.revision);
  expect(loaded.compactRevision).toBe(keyspace.compactRevision);
  expect(hashVersions(loaded, loaded.revision)).toBe(hashVersions(keyspace, keyspace.revision));
  expect([...loaded.leases]).toEqual([...keyspace.leases]);
  return loaded;
}

const many = Array.from({ length: 5000 }, (_, n) => put(`key ${(n * 7919) % 1700}`, `value ${n}`));

describe("etcd's file", () => {
  test("of an empty store", async () => {
    await roundTrip(new Keyspace());
  });

  test("keeps history, deletions, leases, and values longer than a page", async () => {
    const grant: DataCommand = { type: "lease-grant", id: 0x7fffffff12345678n, ttl: 60 };
    const keyspace = keyspaceOf([
      grant,
      put("a", "1"),
      put("a", "2", grant.id),
      put("long", "x".repeat(3_000_000)),
      put("b", "y".repeat(4060)),
      remove("a"),
      put("a", "", grant.id),
    ]);
    const loaded = await roundTrip(keyspace);
    expect(loaded.leases.keys(grant.id)).toEqual(["a"]);
  });

  test("of thousands of keys, compacted in between", async () => {
    const keyspace = keyspaceOf([
      ...many,
      ...Array.from({ length: 300 }, (_, n) => remove(`key ${n}`)),
    ]);
    await roundTrip(keyspace);
    for (const revision of [1000, 4800, 5101, keyspace.revision]) {
      applyCommand(keyspace, { type: "compact", revision, physical: false }, 1, undefined);
      await roundTrip(keyspace);
      while (keyspace.needsScrub) keyspace.scrub(100);
      await roundTrip(keyspace);
    }
  });

  test("captures the state at its start, despite concurrent writes", async () => {
    const keyspace = keyspaceOf(many);
    const moment = {
      revision: keyspace.revision,
      compactRevision: 0,
      leases: new LeaseTable(),
      auth: [],
      alarms: [],
      limits: [],
    };
    const before = hashVersions(keyspace, keyspace.revision);
    const cluster = { members: [], version: "3.5.0" };
    const chunks: Uint8Array[] = [];
    let n = 0;
    const state = { ...moment, appliedIndex: 1, appliedTerm: 1 };
    for (const chunk of withoutPrefetch(writeEtcdFile(keyspace, state, cluster))) {
      chunks.push(chunk);
      for (const command of [
        put(`key ${n++ % 1700}`, "new"),
        put(`new ${n}`, ""),
        remove(`new ${n}`),
      ]) {
        applyCommand(keyspace, command, 1, undefined);
      }
    }
    const file = join(directory, "moment.db");
    await writeFile(file, Buffer.concat(chunks));
    const loaded = (await load(file)).keyspace;
    expect(hashVersions(loaded, loaded.revision)).toBe(before);
  });

  test("keeps a revision that restoring has raised", async () => {
    const keyspace = keyspaceOf([put("a", "1")]);
    keyspace.revision += 1_000_000;
    keyspace.compact(keyspace.revision);
    const loaded = await roundTrip(keyspace);
    expect(loaded.newest(toKey(bytes("a")))).not.toBe(-1);
    expect(loaded.index.live).toBe(1);
  });

  test("keeps users and roles", async () => {
    const auth = new AuthState();
    const actions: AuthAction[] = [
      { action: "user-add", user: "root", passwordHash: "$2b$04$hash" },
      { action: "role-add", role: "root" },
      { action: "user-grant", user: "root", role: "root" },
      { action: "role-add", role: "r" },
      {
        action: "role-grant",
        role: "r",
        permission: { type: "readwrite", key: bytes("a"), rangeEnd: bytes("b") },
      },
      { action: "user-add", user: "u", passwordHash: "" },
      { action: "user-grant", user: "u", role: "r" },
      { action: "enable" },
    ];
    for (const action of actions) auth.apply(action);
    const loaded = await load(await save(new Keyspace(), auth));
    expect(saveAuth(loaded.auth)).toEqual(saveAuth(auth));
  });

  test("is whole to Debian's etcdctl", async (context) => {
    const hasEtcdctl = await run("etcdctl", ["version"]).then(
      () => true,
      () => false,
    );
    if (!hasEtcdctl) context.skip("needs etcdctl (Debian package etcd-client)");
    const keyspace = keyspaceOf([...many, remove("key 1"), put("long", "x".repeat(100_000))]);
    const compaction = { type: "compact", revision: 2000, physical: false } as const;
    applyCommand(keyspace, compaction, 1, undefined);
    const file = await save(keyspace);
    const env = { ...process.env, ETCDCTL_API: "3" };
    const { stdout } = await run("etcdctl", ["snapshot", "status", file, "-w", "json"], { env });
    expect(JSON.parse(stdout)).toMatchObject({ revision: keyspace.revision });
  });

  test.each([
    ["a meta page's sum", (file: Buffer) => file.fill(0, 16, 20).fill(0, 4112, 4116), "meta page"],
    [
      "the number of a page",
      (file: Buffer) => file.fill(9, 3 * 4096, 3 * 4096 + 1),
      "offset 12288",
    ],
    [
      "the kind of a page",
      (file: Buffer) => file.fill(7, 3 * 4096 + 8, 3 * 4096 + 9),
      "page type 7",
    ],
    ["an entry's length", (file: Buffer) => file.fill(255, 12316, 12320), "offset 12304"],
    [
      "the end of it",
      (file: Buffer) => file.subarray(0, file.length - 4096),
      "the file is truncated",
    ],
  ])("is refused where damage has changed %s", async (_, damage, place) => {
    const keyspace = keyspaceOf(many.slice(0, 50));
    const moment = { revision: 51, compactRevision: 0, appliedIndex: 1, appliedTerm: 1 };
    const cluster = { members: [], version: "3.5.0" };
    const state = { ...moment, leases: new LeaseTable(), auth: [], alarms: [], limits: [] };
    const content = Buffer.concat([...withoutPrefetch(writeEtcdFile(keyspace, state, cluster))]);
    const file = join(directory, "damaged.db");
    await writeFile(file, damage(content));
    await expect(load(file)).rejects.toThrow(place);
    await expect(load(file)).rejects.toMatchObject({ code: "corrupt" });
  });
});
