import { execFileSync } from "node:child_process";
import { appendFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { writeRelease } from "@flotilla/update";
import { expect } from "vitest";
import { buildTestArchive } from "../../../../scripts/package/archives.mjs";
import { REPOSITORY } from "../../src/cluster/executables.js";
import { run } from "../run.js";

/** Builds the disk image and the release of a version, as a user does. */
export async function build(out: string, signingKey: string, version: string, ...flags: string[]) {
  // Without an archive, the script would rebuild the checkout while another guest's test uses it.
  const archive = await buildTestArchive(out);
  const { code, stdout, stderr } = await run(
    process.execPath,
    [
      join(REPOSITORY, "scripts/os-image/main.mjs"),
      ...[`--out=${out}`, `--signing-key=${signingKey}`, `--release-version=${version}`],
      ...[`--cache=${join(REPOSITORY, ".cache/os-image")}`, `--archive=${archive}`, ...flags],
      // Without these, QEMU translates the code of every new process again.
      ...["--kernel-option=norandmaps", "--kernel-option=mitigations=off"],
    ],
    { timeoutMs: 3_600_000 },
  );
  expect(code, stdout + stderr).toBe(0);
}

/** Signs a copy of a release with more kernel options, and without a usable system. */
export async function breakRelease(
  release: string,
  signingKey: string,
  version: string,
  options: string,
): Promise<string> {
  const directory = mkdtempSync(`${release}-`);
  const [payload, output] = [join(directory, "payload.tar.gz"), join(directory, version)];
  const sh = (script) => execFileSync("sh", ["-ec", script, release], { cwd: directory });
  sh('tail -n +2 "$0" | tar -xz --exclude=system');
  appendFileSync(join(directory, "payload/options"), options);
  writeFileSync(join(directory, "payload/system"), "no file system");
  sh("tar -c payload | gzip -1 >payload.tar.gz; rm -r payload");
  const privateKey = readFileSync(signingKey, "utf8");
  const system = { architecture: "amd64", kind: "os", format: 1 };
  await writeRelease({ ...system, version, payload, output, privateKey });
  rmSync(payload);
  return output;
}
