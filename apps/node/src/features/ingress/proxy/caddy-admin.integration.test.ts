import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { traitsOf } from "./caddy-admin.js";

it.each([
  ["2.6.2", false, false, false, false],
  ["v2.7.0 h1:x", true, false, false, false],
  ["v2.11.2", true, true, false, false],
  ["2.11.4", true, true, true, false],
  ["v2.11.5", true, true, true, true],
  ["v2.11.10", true, true, true, true],
  ["(devel)", false, false, false, false],
])(
  "knows the traits of Caddy %s",
  async (version, keepsStreams, knowsProxies, dropsUnderscores, hasIdleTimeouts) => {
    const directory = mkdtempSync(join(tmpdir(), "flotilla-caddy-"));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    const program = join(directory, "caddy");
    writeFileSync(program, `#!/bin/sh\necho '${version}'\n`, { mode: 0o755 });
    expect(await traitsOf(program)).toEqual({
      keepsStreams,
      knowsProxies,
      hasCaPools: knowsProxies,
      hasFileFallback: knowsProxies,
      hasMultiRegexp: knowsProxies,
      dropsUnderscores,
      hasIdleTimeouts,
    });
  },
);
