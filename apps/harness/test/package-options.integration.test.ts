import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { fileURLToPath } from "node:url";
import { build } from "tsup";
import { afterAll, expect, it } from "vitest";

const directory = mkdtempSync(`${tmpdir()}/flotilla-package-options-`);
afterAll(() => rmSync(directory, { recursive: true }));

/** A JavaScript user's mistakes, among correct calls that pass options on inside the packages. */
const PROGRAM = `
import { createRuntime, run } from "@flotilla/container";
import { register } from "@flotilla/discovery";
import { startCluster } from "@flotilla/kv";
import { connect, rangeAll, withPrefix } from "@flotilla/kv-client";
import { acquireLock } from "@flotilla/kv-client/recipes";
import { MemoryDisk, Wal } from "@flotilla/raft/node";
import { plan } from "@flotilla/scheduler";
import { parseUnitFile } from "@flotilla/units";

const runtime = await createRuntime({ directory: process.argv[1] });
for (const uid of [1, 2]) await run(runtime, { command: ["true"], uid, cwd: "/", gid: undefined });
await runtime[Symbol.asyncDispose]();

const cluster = await startCluster(1);
const kv = connect({ endpoints: cluster.clientUrls, timeout: 1 });
await withPrefix(kv, "p/").put("a", "b", { ttl: 5 });
await cluster.members[0].local.delete("x", { prefx: true });
for await (const _ of rangeAll(kv, "p/", { prefix: true }));
await (await acquireLock(kv, "lock"))[Symbol.asyncDispose]();
const web = await register(kv, { service: "web", id: "a", host: "127.0.0.1", port: 80, wieght: 2 });
await web[Symbol.asyncDispose]();
await kv.close();
await cluster.stop();

await Wal.open({ disk: new MemoryDisk(), directory: "/log", clusterId: "c", id: 1, segment: 1 });
plan({ machines: [{ id: "a", capacity: { gpu: 1 } }], units: [{ name: "b", priorty: 1 }] });
parseUnitFile("", { File: "a.service" });
`;

it("warns once of each unknown option, and of nothing else", () => {
  const args = ["--input-type=module", "--eval", PROGRAM, `${directory}/runtime`];
  const { status, stderr } = spawnSync(process.execPath, args, { encoding: "utf8" });
  expect(status, stderr).toBe(0);
  expect(stderr.match(/(?<=\[FLOTILLA_UNKNOWN_OPTION\] Warning: ).*/g)).toEqual([
    'run: unknown option "uid"; use "user"',
    'run: unknown option "cwd"; use "workingDirectory"',
    'connect: unknown option "timeout"; use "timeoutMs"',
    'put: unknown option "ttl"; use "lease"',
    'delete: unknown option "prefx"; use "prefix"',
    'register: unknown option "wieght"; use "weight"',
    'Wal.open: unknown option "segment"; use "segmentBytes"',
    `a machine's capacity: unknown option "gpu"; the options are cpu, memory, tasks`,
    'a job: unknown option "priorty"; use "priority"',
    'parseUnitFile: unknown option "File"; use "file"',
  ]);
});

it("says how to use @flotilla/container from a CommonJS bundle", async () => {
  const built = fileURLToPath(
    new URL("../../../packages/container/dist/index.js", import.meta.url),
  );
  const entry = `${directory}/program.js`;
  writeFileSync(
    entry,
    `import { createRuntime } from ${JSON.stringify(built)};
    createRuntime({ directory: process.argv[2] }).catch((error) => console.log(error.message));`,
  );
  const outDir = `${directory}/bundle`;
  await build({
    entry: [entry],
    outDir,
    format: "cjs",
    noExternal: [/./],
    config: false,
    silent: true,
  });

  const { stdout, stderr } = spawnSync(process.execPath, [
    `${outDir}/program.cjs`,
    `${outDir}/state`,
  ]);
  expect(String(stdout), String(stderr)).toContain("--external:@flotilla/container");
});
