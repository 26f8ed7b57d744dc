// The files that a release has beside the package and the archives: their checksums, and the script that reads those.
import { createHash } from "node:crypto";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { originFields } from "./origin.mjs";
import { manifestOf, ROOT } from "./stage.mjs";

/** Writes SHA256SUMS for one version's files in a directory, which earlier runs may have built. Returns its path. */
export function writeChecksums(directory, version = manifestOf(ROOT).version) {
  const endings = [".tgz", "-linux-arm64.tar.gz", "-linux-x64.tar.gz"];
  const present = readdirSync(directory);
  const lines = endings
    .map((ending) => `flotilla-${version}${ending}`)
    .filter((name) => present.includes(name))
    .map((name) => `${checksumOf(join(directory, name))}  ${name}\n`);
  const file = join(directory, "SHA256SUMS");
  writeFileSync(file, lines.join(""));
  return file;
}

/** Copies install.sh to a directory, with the address of the repository's latest release if it has one. Returns its path. */
export function writeInstaller(directory, { homepage } = originFields(ROOT)) {
  const address = latestRelease(homepage) ?? "";
  const script = readFileSync(join(ROOT, "install.sh"), "utf8");
  const file = join(directory, "install.sh");
  const filled = script.replace("default_release=''", `default_release='${address}'`);
  writeFileSync(file, filled, { mode: 0o755 });
  return file;
}

/** The release workflow runs on GitHub. Other hosts have no release's files at this path. */
function latestRelease(homepage = "") {
  const isGitHub = /^https:\/\/github\.com\/[\w.-]+\/[\w.-]+$/.test(homepage);
  return isGitHub ? `${homepage}/releases/latest/download` : undefined;
}

function checksumOf(file) {
  return createHash("sha256").update(readFileSync(file)).digest("hex");
}
