// `npm run bench:updates -w @flotilla/harness`: updates three machines with the real archive.
import { execFileSync } from "node:child_process";
import { mkdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { buildTestArchive } from "../../../../scripts/package/archives.mjs";
import { GLOBAL_UNIT } from "../membership/machines.js";
import { committed, LIMITS, settled, UpdateSite } from "./support.js";

const MACHINES = 3;

it("seconds per machine", { timeout: 900_000 }, async () => {
  const site = new UpdateSite();
  onTestFinished(() => site[Symbol.asyncDispose](), 120_000);
  const archive = await buildTestArchive(site.root);
  const prefix = join(site.root, "prefix");
  mkdirSync(prefix);
  const unpackBegan = performance.now();
  execFileSync("tar", ["-xzf", archive, "-C", prefix, "--strip-components=1"]);
  execFileSync("sync", ["-f", prefix]);
  const unpackMs = performance.now() - unpackBegan;
  site.bin = join(prefix, "bin");
  const machines = await site.cluster(MACHINES);
  const [n1] = machines;
  await n1.sees("voter up", "voter up", "voter up");
  await n1.api.put("everywhere.service", { content: GLOBAL_UNIT, desired: "launched" });
  const pids = await n1.pidsOf("everywhere.service", MACHINES);
  await site.publish("1.0.0", archive);

  const began = performance.now();
  await n1.api.updates.start({ version: "1.0.0", ...LIMITS });
  await settled(n1, "1.0.0");
  const seconds = (performance.now() - began) / 1_000 / MACHINES;
  expect(machines.map(committed)).toEqual(Array(MACHINES).fill("1.0.0"));
  expect(await n1.pidsOf("everywhere.service", MACHINES)).toEqual(pids);
  console.log(
    `${seconds.toFixed(1)} s per machine for ${(statSync(archive).size / 1e6).toFixed(0)} MB; tar and sync alone take ${(unpackMs / 1_000).toFixed(1)} s`,
  );
});
