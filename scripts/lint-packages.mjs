// Runs publint and "Are the types wrong?" on every published package, and checks the documentation in its tarball.
// One process for all packages takes a fraction of the CPU time. It needs `npm run build`.
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { checkPackage, createPackageFromTarballData } from "@arethetypeswrong/core";
import { publint } from "publint";
import { formatMessage } from "publint/utils";
import { documentationProblems } from "./package/contents.mjs";
import { root, workspaces } from "./run.mjs";

/** The packages are ESM only. */
const IGNORED_RESOLUTIONS = ["node10", "node16-cjs"];

async function problemsOf(tarball) {
  const { messages, pkg } = await publint({ pack: { tarball: tarball.buffer }, strict: true });
  const { problems = [] } = await checkPackage(createPackageFromTarballData(tarball));
  return [
    ...messages.filter(({ type }) => type === "error").map((each) => formatMessage(each, pkg)),
    ...problems
      .filter(({ resolutionKind }) => !IGNORED_RESOLUTIONS.includes(resolutionKind))
      .map((problem) => JSON.stringify({ ...problem, trace: undefined })),
  ];
}

const published = workspaces.filter(
  (folder) => !JSON.parse(readFileSync(join(root, folder, "package.json"), "utf8")).private,
);
const directory = mkdtempSync(join(tmpdir(), "flotilla-lint-"));
try {
  const flags = ["--json", "--ignore-scripts", `--pack-destination=${directory}`];
  const listing = execFileSync(
    "npm",
    ["pack", ...flags, ...published.map((folder) => `--workspace=${folder}`)],
    { cwd: root, encoding: "utf8", maxBuffer: 2 ** 26 },
  );
  for (const { name, filename, files } of JSON.parse(listing)) {
    const problems = await problemsOf(new Uint8Array(readFileSync(join(directory, filename))));
    const folder = join(root, "node_modules", name);
    problems.push(
      ...documentationProblems(
        name,
        folder,
        files.map(({ path }) => path),
      ),
    );
    if (problems.length === 0) continue;
    for (const problem of problems) console.error(`${name}: ${problem}`);
    process.exitCode = 1;
  }
} finally {
  rmSync(directory, { recursive: true, force: true });
}
