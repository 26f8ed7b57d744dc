import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { readSystemdJournal } from "./journalctl.js";

it("reads a message with U+2028, which journalctl prints unescaped", async () => {
  using bin = mkdtempDisposableSync(join(tmpdir(), "flotilla-journalctl-"));
  const entry = JSON.stringify({ __REALTIME_TIMESTAMP: "1000", MESSAGE: "one\u2028two" });
  writeFileSync(join(bin.path, "journalctl"), `#!/bin/sh\necho '${entry}'\n`, { mode: 0o755 });
  vi.stubEnv("PATH", bin.path);
  onTestFinished(() => void vi.unstubAllEnvs());

  const entries = await Array.fromAsync(readSystemdJournal("web.service", {}, undefined));
  expect(entries).toMatchObject([{ message: "one\u2028two" }]);
});
