// `npm run package [-- --with-node [--arch ARCH] | --node PATH] [--out DIRECTORY]`: see README.md.
import { statSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { run } from "../run.mjs";
import { buildArchive, buildArchiveWithLatestNode, buildTarball } from "./archives.mjs";
import { writeChecksums, writeInstaller } from "./release-files.mjs";
import { ROOT } from "./stage.mjs";

const report = (file) => console.log(`${file} (${(statSync(file).size / 1e6).toFixed(1)} MB)`);

try {
  const { values } = parseArgs({
    options: {
      out: { type: "string", default: join(ROOT, "dist") },
      "with-node": { type: "boolean" },
      arch: { type: "string" },
      node: { type: "string" },
    },
  });
  if (values.arch && values.node) throw new Error("--arch cannot be used with --node");
  await run("building", ["turbo", "run", "build:js"]);
  report(await buildTarball(values.out));
  if (values.node !== undefined) report(await buildArchive(values.out, values.node));
  else if (values["with-node"] || values.arch) {
    report(await buildArchiveWithLatestNode(values.out, values.arch ?? process.arch));
  }
  console.log(writeChecksums(values.out));
  console.log(writeInstaller(values.out));
} catch (error) {
  console.error(`cannot build the package: ${error.message}`);
  process.exitCode = 1;
}
