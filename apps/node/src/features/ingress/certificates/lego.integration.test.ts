import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { findProgram } from "../../../find-program.js";
import { generateKey } from "../../../pki/authority.js";
import { Lego } from "./lego.js";
import { tryProvider } from "./try-provider.js";

const hasLego = findProgram("lego", process.env.PATH) !== undefined;
if (!hasLego) console.warn("skipped: needs lego");
const { signal } = new AbortController();

function temporary(): string {
  const directory = mkdtempSync(join(tmpdir(), "flotilla-lego-"));
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(directory, { recursive: true });
  });
  return directory;
}

it.runIf(hasLego)("refuses only a provider that lego lacks", async () => {
  const lego = new Lego(join(temporary(), "order"));
  await tryProvider(lego, "rfc2136", signal);
  await expect(tryProvider(lego, "absent", signal)).rejects.toThrow("lego lacks absent");
});

it("gives lego 5 its flags after the command, and the daemon's proxy", async () => {
  const directory = temporary();
  const script = `#!/bin/sh
[ "$2" = --help ] && { echo --path; exit; }
echo "{\\"error\\":\\"$HTTPS_PROXY $NO_PROXY $*\\"}"; exit 1\n`;
  writeFileSync(join(directory, "lego"), script, { mode: 0o755 });
  vi.stubEnv("PATH", directory).stubEnv("HTTPS_PROXY", "daemon").stubEnv("NO_PROXY", "daemon");
  const order = {
    host: "a.test",
    server: { directory: "https://127.0.0.1/" },
    credentials: "NO_PROXY=own",
    dns: { provider: "rfc2136", propagationCheck: false },
    account: { key: generateKey(), url: "https://127.0.0.1/1" },
  };
  await expect(new Lego(join(directory, "order")).obtain(order, signal)).rejects.toThrow(
    /^lego: daemon own run --path=.* --dns.propagation.disable-ans/,
  );
});
