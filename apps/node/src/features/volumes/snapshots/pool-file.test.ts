// Test machines have no ZFS, so this models its fallocate(2): it allocates nothing, and wants a tenth
// more free space than the length that is named.
import fs from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import * as files from "@flotilla/internal/node";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import * as programs from "../run-program.js";
import { PoolFile } from "./pool-file.js";

const GIB = 2 ** 30;
const disk = { free: 0, poolSize: 0, poolFree: 0, allocations: 0 };

const stat = async () => ({ size: disk.poolSize, blocks: (disk.poolSize - disk.poolFree) / 512 });
const statfs = async (path) =>
  path === "/pool.img"
    ? { type: 0x2fc12fc1, bsize: 1, bavail: disk.free }
    : { type: 0x9123683e, bsize: 1, bavail: disk.poolFree };

async function runProgram(argv) {
  if (argv[0] !== "fallocate") return "";
  const option = (name) => (argv.includes(name) ? Number(argv[argv.indexOf(name) + 1]) : 0);
  disk.allocations++;
  if (option("--length") * 1.1 > disk.free) throw new Error("No space left on device");

  const growth = option("--offset") + option("--length") - disk.poolSize;
  disk.poolSize += growth;
  disk.poolFree += growth;
  return "";
}

beforeEach(() => {
  vi.spyOn(files, "syncPath").mockResolvedValue();
  vi.spyOn(programs, "runProgram").mockImplementation(runProgram);
  vi.spyOn(fs, "stat").mockImplementation(stat);
  vi.spyOn(fs, "statfs").mockImplementation(statfs);
  syncBuiltinESMExports();
});
afterEach(() => {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
});

function poolOnZfs(space) {
  Object.assign(disk, space, { allocations: 0 });
  return new PoolFile("/pool", new AbortController().signal);
}

it("leaves a pool with room alone, although its file is sparse", async () => {
  await poolOnZfs({ free: 90 * GIB, poolSize: 4 * GIB, poolFree: 3 * GIB }).grow(0);
  expect(disk.allocations).toBe(0);
});

it("grows a pool that has most of the disk", async () => {
  const pool = poolOnZfs({ free: 20 * GIB, poolSize: 80 * GIB, poolFree: GIB });
  await pool.grow(5 * GIB);
  expect(await pool.room()).toBeGreaterThan(5 * GIB);
});

it("does not count the disk's free space twice", async () => {
  const pool = poolOnZfs({ free: 3 * GIB, poolSize: 200 * GIB, poolFree: GIB });
  for (let check = 0; check < 20; check++) await pool.grow(0);
  expect(disk.poolFree).toBeGreaterThan(GIB);
  expect(disk.poolFree).toBeLessThan(disk.free);
});

it("has no room once other files have filled the disk", async () => {
  expect(await poolOnZfs({ free: 5, poolSize: 4 * GIB, poolFree: 3 * GIB }).room()).toBe(5);
});
