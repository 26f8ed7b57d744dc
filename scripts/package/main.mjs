// `npm run package [-- --with-node | --node PATH] [--out DIRECTORY]`: see docs/install.md.
import { statSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { run } from "../run.mjs";
import { buildArchive, buildTarball } from "./archives.mjs";
import { ROOT } from "./stage.mjs";

const report = (file) => console.log(`${file} (${(statSync(file).size / 1e6).toFixed(1)} MB)`);

try {
  const { values } = parseArgs({
    options: {
      out: { type: "string", default: join(ROOT, "dist") },
      "with-node": { type: "boolean" },
      node: { type: "string" },
    },
  });
  await run("building", ["turbo", "run", "build:js", "--output-logs=errors-only"]);
  report(await buildTarball(values.out));
  if (values["with-node"] || values.node) report(await buildArchive(values.out, values.node));
} catch (error) {
  console.error(`cannot build the package: ${error.message}`);
  process.exitCode = 1;
}
