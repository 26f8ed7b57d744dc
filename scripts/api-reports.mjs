// Compares each library's public API with its report in api/. With --update, rewrites the reports.
// It reads the declarations in dist/, so run `npm run build` first.
import { mkdirSync, readdirSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { fileURLToPath } from "node:url";
import { CompilerState, Extractor, ExtractorConfig } from "@microsoft/api-extractor";

const root = fileURLToPath(new URL("..", import.meta.url));
const update = process.argv.includes("--update");

/** Every public subpath of a published package that has declarations. */
function entriesOf(folder) {
  const manifest = JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));
  if (manifest.private) return [];
  return Object.entries(manifest.exports)
    .filter(([subpath, target]) => target.types && !subpath.startsWith("./internal"))
    .map(([subpath, { types }]) => ({
      folder,
      name: `${basename(folder)}${subpath.slice(1).replaceAll("/", "-")}`,
      types: join(folder, types),
    }));
}

function configOf({ folder, name, types }) {
  for (const each of ["api", "reports"]) mkdirSync(join(folder, each), { recursive: true });
  const silent = { default: { logLevel: "none" } };
  const compilerOptions = {
    module: "NodeNext",
    target: "ESNext",
    types: ["node"],
    skipLibCheck: true,
  };
  return ExtractorConfig.prepare({
    packageJsonFullPath: join(folder, "package.json"),
    configObjectFullPath: undefined,
    configObject: {
      projectFolder: folder,
      mainEntryPointFilePath: types,
      newlineKind: "lf",
      compiler: { overrideTsconfig: { compilerOptions, files: [types] } },
      apiReport: {
        enabled: true,
        reportFileName: name,
        reportFolder: join(folder, "api"),
        reportTempFolder: join(folder, "reports"),
        includeForgottenExports: true,
      },
      messages: { extractorMessageReporting: silent, tsdocMessageReporting: silent },
    },
  });
}

const packages = join(root, "packages");
const entries = readdirSync(packages).flatMap((name) => entriesOf(join(packages, name)));
const configs = entries.map(configOf);
// One compiler for all entry points takes a fraction of the time of one for each.
const compilerState = CompilerState.create(configs[0], {
  additionalEntryPoints: entries.map(({ types }) => types),
});
for (const [i, config] of configs.entries()) {
  const { folder, name } = entries[i];
  const result = Extractor.invoke(config, {
    compilerState,
    localBuild: update,
    messageCallback(message) {
      message.handled = message.logLevel !== "error";
    },
  });
  if (result.errorCount === 0 && (update || !result.apiReportChanged)) continue;
  console.error(`${folder}/api/${name}.api.md differs from the package's public API`);
  console.error("  hint: run npm run api, and check that the diff breaks no released program");
  process.exitCode = 1;
}
