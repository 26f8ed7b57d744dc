import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { openDataDirectory } from "./data-directory.js";

function directory(): string {
  const path = mkdtempSync(join(tmpdir(), "flotilla-data-"));
  onTestFinished(() => rmSync(path, { recursive: true, force: true }));
  return join(path, "data");
}

it("keeps its identity", () => {
  const path = directory();
  const first = openDataDirectory(path, "one");
  const { machineId, directoryId } = first;
  expect(machineId).toMatch(/^[0-9a-f]{32}$/);
  first[Symbol.dispose]();
  const second = openDataDirectory(path, "one");
  expect(second).toMatchObject({ machineId, directoryId });
  second[Symbol.dispose]();
});

it("removes command files left by a killed process", () => {
  const path = directory();
  const killed = openDataDirectory(path, "one");
  writeFileSync(join(killed.commands, "pipe"), "");
  killed[Symbol.dispose]();
  using next = openDataDirectory(path, "one");
  expect(readdirSync(next.commands)).toEqual([]);
});

it("refuses another cluster once it belongs to one, and unlocks again", () => {
  const path = directory();
  openDataDirectory(path, "mistyped")[Symbol.dispose]();
  const kept = openDataDirectory(path, "one");
  kept.keepCluster();
  kept[Symbol.dispose]();
  expect(() => openDataDirectory(path, "two")).toThrow(/belongs to cluster "one", not "two"/);
  openDataDirectory(path, "one")[Symbol.dispose]();
});

it("takes over a dead process's lock, never a live one's", () => {
  const path = directory();
  openDataDirectory(path, "one")[Symbol.dispose]();
  const lock = join(path, "lock");
  const stat = readFileSync("/proc/1/stat", "utf8");
  const started = stat.slice(stat.lastIndexOf(")") + 2).split(" ")[19];
  // An earlier process with the same PID.
  writeFileSync(lock, `1 ${started}1`);
  openDataDirectory(path, "one")[Symbol.dispose]();
  writeFileSync(lock, `1 ${started}`);
  expect(() => openDataDirectory(path, "one")).toThrow(`${lock}: locked by process 1`);
});

it("takes over the lock of a process that has exited but is not reaped yet", async () => {
  const path = directory();
  openDataDirectory(path, "one")[Symbol.dispose]();
  const script = "my $pid = fork or exit; syswrite STDOUT, $pid; sleep 600";
  const parent = spawn("perl", ["-e", script]);
  onTestFinished(() => void parent.kill());
  const pid = String((await once(parent.stdout, "data"))[0]);
  const fields = () => readFileSync(`/proc/${pid}/stat`, "utf8").split(") ")[1]!.split(" ");
  await expect.poll(() => fields()[0]).toBe("Z");
  writeFileSync(join(path, "lock"), `${pid} ${fields()[19]}`);
  using _ = openDataDirectory(path, "one");
  expect(readFileSync(join(path, "lock"), "utf8")).toMatch(new RegExp(`^${process.pid} `));
});

it("names the folder that is on a full disk, and leaves nothing there", (context) => {
  const path = directory();
  mkdirSync(path);
  const options = ["-t", "tmpfs", "-o", "size=4k", "tmpfs", path];
  if (spawnSync("mount", options).status !== 0) context.skip("mounting a tmpfs needs root");
  onTestFinished(() => void spawnSync("umount", ["-l", path]));
  writeFileSync(join(path, "ballast"), Buffer.alloc(4096));
  expect(() => openDataDirectory(path, "one")).toThrow(`${path}: ENOSPC`);
  expect(readdirSync(path)).toEqual(["ballast"]);
});
