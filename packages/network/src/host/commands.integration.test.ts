import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { commandRunner } from "./commands.js";

const NFT = ["nft", "-f", "-"];

/** Leaves only `cat`, `sh` and these scripts on the PATH. */
function install(scripts) {
  const directory = mkdtempSync(join(tmpdir(), "flotilla-nft-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const all = { cat: 'exec /bin/cat "$@"', sh: 'exec /bin/sh "$@"', ...scripts };
  for (const [name, text] of Object.entries(all)) {
    writeFileSync(join(directory, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  }
  vi.stubEnv("PATH", directory);
}

it("gives nft its rules unchanged, and never through a socket", async () => {
  // The check of nftables 1.0.9.
  install({ nft: '[ ! -S /dev/stdin ] || { echo "Not a regular file" >&2; exit 1; }; cat' });
  const rules = 'define a = "$HOME `id` $(id) \\n"\nEND\n'.repeat(10_000);
  expect(await commandRunner()(NFT, rules)).toBe(rules);
});

it("gives nft a few rules as one argument", async () => {
  install({ nft: 'printf %s "$#:$1"' });
  expect(await commandRunner()(NFT, 'add "$HOME"\nflush\n')).toBe('1:add "$HOME"\nflush\n');
});

it("reports nft's error, or the package that has it", async () => {
  install({ nft: "echo syntax error >&2; exit 1" });
  await expect(commandRunner()(NFT, "x\n")).rejects.toThrow("nft failed: syntax error");
  install({});
  await expect(commandRunner()(NFT, "x\n")).rejects.toMatchObject({
    code: "missing-program",
    hint: "install the package nftables",
  });
});
