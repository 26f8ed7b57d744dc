// Shows that the comparison finds the known faults of an earlier release.
import { dockerUnavailable } from "@flotilla/test-support";
import { describe, expect, it } from "vitest";
import { hasRelease, releasedBuild } from "../compatibility/release.js";
import { compare, timeout } from "./compare.js";

describe.skipIf(dockerUnavailable())("generated histories", { timeout }, () => {
  it.runIf(hasRelease)("find the addresses, hidden variables and old logs of 0.5.0", async () => {
    const { code, stdout } = await compare("--release", await releasedBuild("4d61a1c0"), "4");

    expect(stdout).toMatch(/peer answer: .* sees 172\.16\..* sees 10\.210\./);
    expect(stdout).toContain('variable of env_file: Docker has "internal", Flotilla "(unset)"');
    expect(stdout).toMatch(/socket log: .* Flotilla "version 1 starts\\nversion 1 starts/);
    expect(code).toBe(1);
  });
});
