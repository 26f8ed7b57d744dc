import { join } from "node:path";
import { dockerUnavailable, PATIENCE } from "@flotilla/test-support";
import { describe, expect, it } from "vitest";
import { REPOSITORY } from "../../src/cluster/executables.js";
import { hasRelease, releasedBuild } from "../compatibility/release.js";
import { run } from "../run.js";

const PROGRAM = join(REPOSITORY, "apps/harness/dist/comparison.js");
const timeout = 900_000 * PATIENCE;

const compare = (...args: string[]) =>
  run(process.execPath, [PROGRAM, "--no-shrink", ...args], { timeoutMs: timeout });

describe.skipIf(dockerUnavailable())("generated histories", { timeout }, () => {
  // These seeds have a taken port, reboots, a rollback, and containers that are removed and created again.
  it("show no unlisted difference from Docker", async () => {
    const { code, stdout, stderr } = await compare("4", "5", "1049");
    expect(code, stdout + stderr).toBe(0);
  });

  it.runIf(hasRelease)("find the addresses, hidden variables and old logs of 0.5.0", async () => {
    const { code, stdout } = await compare("--release", await releasedBuild("4d61a1c0"), "4");

    expect(stdout).toMatch(/peer answer: .* sees 172\.16\..* sees 10\.210\./);
    expect(stdout).toContain('variable of env_file: Docker has "internal", Flotilla "(unset)"');
    expect(stdout).toMatch(/socket log: .* Flotilla "version 1 starts\\nversion 1 starts/);
    expect(code).toBe(1);
  });
});
