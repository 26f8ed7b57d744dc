// QUADLET=/usr/libexec/podman/quadlet npm run conformance:quadlet -w @flotilla/units -- FOLDER
//
// Runs a folder's Quadlet files through Podman's generator and this package. Both must reject
// the same files. Podman's end-to-end tests (test/e2e/quadlet in its sources) are a good folder.
// Exits with 1 if the verdicts differ.
import { spawnSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { formatDiagnostic, loadQuadlet, parseUnitFile } from "../../src/index.js";
import { isQuadletName } from "../../src/quadlet/load.js";

const folder = process.argv[2];
if (folder === undefined) {
  console.error("name a folder of quadlet files");
  process.exit(2);
}

/** The generator's error for each file that it rejects. */
function refusals(): ReadonlyMap<string, string> {
  const generator = process.env["QUADLET"] ?? "/usr/libexec/podman/quadlet";
  const { error, stderr } = spawnSync(generator, ["-dryrun", "-no-kmsg-log"], {
    env: { ...process.env, QUADLET_UNIT_DIRS: resolve(folder!) },
    encoding: "utf8",
    maxBuffer: 64 * 1024 * 1024,
  });
  if (error !== undefined) {
    console.error(`${generator} does not run (${error.message}); QUADLET= names another`);
    process.exit(2);
  }
  const found = stderr.matchAll(/converting "([^"]+)": (.*)/g);
  return new Map([...found].map(([, name, reason]) => [name!, reason!]));
}

const names = readdirSync(folder, { withFileTypes: true })
  .filter((entry) => entry.isFile() && isQuadletName(entry.name))
  .map(({ name }) => name);
const theirs = refusals();
let differences = 0;
for (const name of names) {
  const text = readFileSync(join(folder, name), "utf8");
  const { quadlet, diagnostics } = loadQuadlet(name, parseUnitFile(text), {
    exists: (other) => names.includes(other),
  });
  if ((quadlet === undefined) === theirs.has(name)) continue;
  const errors = diagnostics.filter(({ severity }) => severity === "error");
  // Podman does not validate systemd's keys. systemd rejects the generated service later.
  const isSystemds =
    quadlet === undefined && errors.every(({ message }) => /boolean/.test(message));
  if (isSystemds) continue;
  differences++;
  const reported = errors.map((one) => formatDiagnostic(one, text)).join("\n");
  console.log(
    `${name}\n  podman ${theirs.get(name) ?? "takes it"}\n  here   ${reported || "taken"}`,
  );
}
console.log(`${names.length} files, ${theirs.size} refused by podman: ${differences} differences`);
process.exitCode = differences === 0 ? 0 : 1;
