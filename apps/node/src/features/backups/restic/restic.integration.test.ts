import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { backendEnvironment } from "./backend.js";
import { isHopeless, resticError } from "./errors.js";
import { resticVersion } from "./program.js";
import { Restic } from "./restic.js";
import { sizeOf } from "./transfer.js";

const retry = (cause, call = "Stat(<config/>)") =>
  `${call} returned error, retrying after 1s: ${cause}`;
const TIMEOUT = "it did not answer for 120 s";

it.each([
  [
    [
      "unable to open config file: storage: object doesn't exist",
      "Is there a repository at the following location?",
    ],
    "there is no repository",
  ],
  [[retry("The specified bucket does not exist"), TIMEOUT], "there is no repository"],
  [
    [retry("The AWS Access Key Id you provided does not exist"), TIMEOUT],
    "cannot open repository r: The AWS",
  ],
  [[retry("500 Internal Server Error"), TIMEOUT], "Internal Server Error"],
  [["Fatal: parsing repository location failed: invalid backend"], "restic has no backend for r:"],
  [[TIMEOUT], `cannot reach repository r: ${TIMEOUT}`],
  [["Fatal: config cannot be loaded: unsupported repository version"], "a newer restic created it"],
])("names the cause in %j", (output, message) => {
  expect(resticError("r", output).message).toContain(message);
});

it("lets restic retry a lost connection, but not a refusal or a server that never answered", () => {
  const givesUpAfter = (line) =>
    [1, 2, 3, 4, 9].find((count) => isHopeless(line, Array(count).fill(line)));
  expect(givesUpAfter(retry("connection refused", "Save(<data/1>)"))).toBeUndefined();
  expect(givesUpAfter(retry("503 Slow Down", "Save(<data/1>)"))).toBeUndefined();
  expect(givesUpAfter(retry("connection refused"))).toBe(4);
  expect(givesUpAfter(retry("no space left on device", "Save(<data/1>)"))).toBe(1);
  expect(givesUpAfter(retry("The provided token has expired", "Save(<data/1>)"))).toBe(1);
});

it("gives restic this process's proxy, unless the repository has its own", () => {
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv("HTTPS_PROXY", "daemon");
  vi.stubEnv("no_proxy", "near");
  expect(backendEnvironment({ location: "/r" })).toMatchObject({
    HTTPS_PROXY: "daemon",
    no_proxy: "near",
  });
  const environment = { HTTPS_PROXY: "own" };
  expect(backendEnvironment({ location: "/r", environment })).toMatchObject(environment);
});

it("refuses a restic that would report a failed restore as a success", async () => {
  const directory = mkdtempSync(join(tmpdir(), "restic-"));
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(directory, { recursive: true });
  });
  vi.stubEnv("PATH", directory);
  await expect(resticVersion()).rejects.toThrow("not installed");
  const install = (version) =>
    writeFileSync(join(directory, "restic"), `#!/bin/sh\necho restic ${version} compiled`, {
      mode: 0o755,
    });
  install("0.11.0");
  await expect(resticVersion()).rejects.toThrow("restic 0.11 is too old");
  install("1.2.0");
  expect(await resticVersion()).toBe(102);
});

it("reads a snapshot's size although restic 0.19.0 prints its progress first", async () => {
  const directory = mkdtempSync(join(tmpdir(), "restic-"));
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(directory, { recursive: true });
  });
  const script = `#!/bin/sh
[ "$1" = version ] && { echo restic 0.19.0; exit; }
echo '[0:05] 50.00%  1 / 2 snapshots, 1 files, 56 B'
echo '[1:00:00] 100.00%  2 / 2 snapshots, 1 files, 56 B'
echo '{"total_size":112}'\n`;
  writeFileSync(join(directory, "restic"), script, { mode: 0o755 });
  vi.stubEnv("PATH", `${directory}:${process.env["PATH"]}`);
  await using restic = await Restic.open({ location: "/r", password: "p" }, directory);
  expect(await sizeOf(restic, "latest", new AbortController().signal)).toBe(112);
});
