import { execFileSync } from "node:child_process";
import { createReadStream, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import { createSigningKey, openRelease, writeRelease } from "../src/index.js";

export const { privateKey, publicKey } = createSigningKey();

export function scratch(): string {
  const directory = mkdtempSync(join(tmpdir(), "flotilla-update-"));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

/** Makes a directory whose bin/flotillad is this shell script. */
export function tree(script: string, program = "flotillad"): string {
  const top = join(scratch(), "top");
  mkdirSync(join(top, "bin"), { recursive: true });
  writeFileSync(join(top, "bin", program), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  return top;
}

/** Packs and signs a directory. Returns the path of the release file. */
export async function releaseFile(version: string, top = tree("exit 0")): Promise<string> {
  const [payload, output] = [`${top}.tar.gz`, `${top}.release`];
  execFileSync("tar", ["-czf", payload, "-C", join(top, ".."), "top"]);
  const system = { architecture: "amd64", kind: "directory", format: 1 };
  await writeRelease({ ...system, version, payload, output, privateKey });
  return output;
}

export const open = (path: string) => openRelease(createReadStream(path), [publicKey]);
