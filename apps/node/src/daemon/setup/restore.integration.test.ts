import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { startStore } from "@flotilla/kv";
import { expect, it, onTestFinished } from "vitest";
import { openDataDirectory } from "../../config/data-directory.js";
import { loadConfig } from "../../config/load-config.js";
import { registryKeys } from "../../state/keys.js";
import { RECORD_FORMAT } from "../../state/records.js";
import { saveStore } from "../../store/save-store.js";
import { readBackup, restoreMember } from "./restore.js";

const keys = registryKeys("/flotilla/");

/** Returns a snapshot whose data needs a format, and the settings of an empty machine. */
async function prepare(needsFormat: number) {
  const directory = mkdtempSync(join(tmpdir(), "flotilla-newer-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const config = loadConfig({ flags: { "data-dir": join(directory, "data") }, environment: {} });
  const file = join(directory, "saved.db");
  await using member = await startStore();
  await member.local.put(keys.cluster, config["cluster-id"]);
  await member.local.put(
    keys.of("dataVersion", "current"),
    JSON.stringify({ version: 99, needsFormat }),
  );
  await saveStore({ member }, file, new AbortController().signal);
  return { config, file, store: join(directory, "data/store") };
}

it("refuses to restore a snapshot in a newer format, and creates no store", async () => {
  const { config, file, store } = await prepare(RECORD_FORMAT + 1);
  const refusal = { code: "data-too-new", hint: expect.stringContaining("nothing was restored") };
  await expect(restoreMember(config, file)).rejects.toMatchObject(refusal);
  using directory = openDataDirectory(config["data-dir"], config["cluster-id"]);
  await expect(readBackup(file, undefined, keys, directory)).rejects.toMatchObject(refusal);
  expect(existsSync(store)).toBe(false);
});

it("restores a snapshot of a newer version in a format that it reads", async () => {
  const { config, file, store } = await prepare(RECORD_FORMAT);
  expect(await restoreMember(config, file)).toBe(store);
});
