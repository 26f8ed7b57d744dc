import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { programProblems } from "./programs.js";

/** Returns the problems of a Debian whose programs print these texts. */
async function problemsWith(programs: Record<string, string>): Promise<string> {
  const bin = mkdtempSync(join(tmpdir(), "flotilla-programs-"));
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(bin, { recursive: true });
  });
  for (const [name, text] of Object.entries({ "apt-get": "", ...programs })) {
    writeFileSync(join(bin, name), `#!/bin/sh\necho ${text}`, { mode: 0o755 });
  }
  vi.stubEnv("PATH", `${bin}:/usr/bin`);
  return (await programProblems(bin)).map(({ what, hint }) => `${what}: ${hint}`).join("\n");
}

it("explains a program that is unsuitable, or that the distribution may lack", async () => {
  const problems = await problemsWith({ arping: "ARPing 2.23", restic: "restic 0.11.0" });
  expect(problems).toMatch(/^arping is another program .*apt-get install iputils-arping$/m);
  expect(problems).toMatch(/^restic 0.11 is too old.*restic.net$/m);
  expect(problems).toMatch(/^caddy is not on PATH.*caddyserver.com/m);
  const suitable = { arping: "arping from iputils", restic: "restic 0.14.0" };
  expect(await problemsWith(suitable)).not.toMatch(/arping|restic/);
});
