import { copyFile, mkdir, mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { startMember, startStore } from "@flotilla/kv";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { UsageError } from "../flags/spec.js";
import { withLogIn } from "../log-directory.js";
import { runSnapshot } from "./snapshot.js";

let directory: string;
let file: string;

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), "etcd-snapshot-"));
  file = join(directory, "snapshot.db");
});

afterEach(() => rm(directory, { recursive: true, force: true }));

/** A snapshot of two puts, by the JSON gateway: each line of the answer is a piece of it. */
async function saveSnapshot(): Promise<void> {
  await using store = await startStore();
  await store.local.put("a", "1");
  await store.local.put("a", "2");
  const url = `${store.clientUrls[0]}/v3/maintenance/snapshot`;
  const answer = await fetch(url, { method: "POST", body: "{}" });
  const lines = (await answer.text()).trim().split("\n");
  const pieces = lines.map((line) => JSON.parse(line).result.blob as string | undefined);
  await writeFile(file, Buffer.concat(pieces.map((piece) => Buffer.from(piece ?? "", "base64"))));
}

async function output(...argv: string[]): Promise<string> {
  let text = "";
  await runSnapshot(argv, (more) => {
    text += more;
  });
  return text;
}

/** The log that `etcdctl snapshot restore` 3.4 makes by default, without the zeros at its end. */
const ETCD_LOG =
  "BAAAAAAAAIQIBBAAAAAAACAAAAAAAAAACAEQu4HH/AUaFgjN0pGL0riBz44BELKY6vGUg4b8zQEOAAAAAAAA" +
  "gggFEJS7x+0OGgQIABAAAAB0AAAAAAAAhAgCEMLukpULGmoIARABGAEiYggAEAAYzdKRi9K4gc+OASJReyJp" +
  "ZCI6MTAyNzY2NTc3NDM5MzI5NzU0MzcsInBlZXJVUkxzIjpbImh0dHA6Ly9sb2NhbGhvc3Q6MjM4MCJdLCJu" +
  "YW1lIjoiZGVmYXVsdCJ9AAAAABkAAAAAAACHCAMQm5jWwwgaDwgBEM3SkYvSuIHPjgEYAQAAAAAAAAAOAAAA" +
  "AAAAgggFELjg4OEGGgQIARAB";

describe("etcd snapshot", () => {
  test("reports a snapshot file's status", async () => {
    await saveSnapshot();
    const status = JSON.parse(await output("status", file, "-w", "json"));
    expect(status).toMatchObject({ revision: 3 });
    expect(await output("status", file)).toMatch(/^[0-9a-f]+, 3, \d+, \d+ kB\n$/);
    expect(await output("status", file, "--write-out=table")).toContain("| REVISION |");
  });

  test("makes a directory that a member starts from", async () => {
    await saveSnapshot();
    const data = join(directory, "data");
    const flags = ["--data-dir", data, "--name=a", "--initial-cluster=a=http://localhost:2380"];
    await output("restore", file, ...flags, "--bump-revision=100", "--mark-compacted");
    await using member = await startMember({ name: "a", storage: { directory: data } });
    await member.ready();
    expect((await member.local.put("b", "1")).revision).toBe(104);
    expect(Buffer.from((await member.local.range("a")).kvs[0]?.value ?? []).toString()).toBe("2");
  });

  test("restores in an empty directory, with the log elsewhere; one that fails leaves it empty", async () => {
    await saveSnapshot();
    const [data, log] = [join(directory, "data"), join(directory, "log")];
    await mkdir(data);
    const flags = ["--data-dir", data, "--wal-dir", log, "--name=a"];
    const damaged = `${file}.damaged`;
    await writeFile(damaged, new Uint8Array(20_000));
    await expect(output("restore", damaged, ...flags)).rejects.toThrow(damaged);
    expect(await readdir(data)).toEqual([]);
    await expect(readdir(log)).rejects.toThrow("ENOENT");
    await output("restore", file, ...flags);
    expect(await readdir(log)).not.toEqual([]);
    await using member = await startMember(
      await withLogIn(log, { name: "a", storage: { directory: data } }),
    );
    await member.ready();
    expect((await member.local.put("b", "1")).revision).toBe(4);
    await expect(output("restore", file, ...flags)).rejects.toThrow("already exists and is not");
  });

  test("of etcdctl's restore with --wal-dir, a member starts with the same flag", async () => {
    await saveSnapshot();
    const [data, log] = [join(directory, "data"), join(directory, "log")];
    const etcdLog = `${"0".repeat(16)}-${"0".repeat(16)}.wal`;
    await mkdir(join(data, "member", "snap"), { recursive: true });
    await copyFile(file, join(data, "member", "snap", "db"));
    const options = { name: "a", storage: { directory: data } };
    await expect(withLogIn(log, options)).rejects.toThrow("separate log directory");
    expect(await readdir(data)).toEqual(["member"]);
    await mkdir(log);
    const bytes = new Uint8Array(512);
    bytes.set(Buffer.from(ETCD_LOG, "base64"));
    await writeFile(join(log, etcdLog), bytes);
    for (const revision of [4, 5]) {
      await using member = await startMember(await withLogIn(log, options));
      await member.ready();
      expect((await member.local.put("b", "1")).revision).toBe(revision);
    }
    expect(await readdir(log)).toEqual([etcdLog, "flotilla"]);
  });

  test.each([
    [[], "expected the subcommand"],
    [["status"], "exactly one file"],
    [["status", "f", "-w=xml"], "simple, json or table"],
    [["restore", "f", "--nonsense"], "nonsense"],
    [["restore", "f", "--bump-revision=1"], "must be set together"],
    [["restore", "f", "--initial-cluster=default=http://h:1"], "they must be the same"],
  ])("%j is refused", async (argv, message) => {
    await expect(output(...argv)).rejects.toThrow(UsageError);
    await expect(output(...argv)).rejects.toThrow(message);
  });
});
