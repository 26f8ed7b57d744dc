import { mkdirSync } from "node:fs";
import { mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it } from "vitest";
import { workDirectory } from "../credentials.js";
import { Losses, requireWholeRecovery } from "./losses.js";
import { restoreItems } from "./restore-items.js";

it.for([
  ["fails for a dump", "dump", false, "it lacks data of db"],
  ["succeeds without excluded data", "none", false, undefined],
  ["succeeds with --no-data", "dump", true, undefined],
])("the restore of a cluster %s", async ([, method, skipData, message]) => {
  await using directory = await mkdtempDisposable(join(tmpdir(), "flotilla-recovery-"));
  mkdirSync(workDirectory(directory.path));
  const options = { dataDirectory: directory.path, machine: { name: "new" }, skipData };
  const saved = {
    items: [{ key: "volume:db", type: "volume", name: "db", machine: "old", method }],
    newest: new Map([["volume:db", { volume: "db", method: "dump" }]]),
    workers: new Set(),
    machines: { links: new Map() },
  };
  const losses = new Losses(options, []);
  await restoreItems(undefined, saved, options, losses);
  await losses.save();
  const error = await requireWholeRecovery(directory.path).catch((cause) => cause);
  expect(error?.message).toEqual(message && expect.stringContaining(message));
});
