import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "tsup";

/** The sources as JavaScript that a plain `node` can import, so that tests need no build. */
export async function buildSources(): Promise<{ module: string; remove(): Promise<void> }> {
  const directory = await mkdtemp(join(tmpdir(), "flotilla-container-built-"));
  await build({
    config: false,
    silent: true,
    entry: { index: fileURLToPath(new URL("../src/index.ts", import.meta.url)) },
    format: "esm",
    target: "node26",
    outDir: directory,
    outExtension: () => ({ js: ".mjs" }),
    noExternal: [/.*/],
    esbuildOptions: (options) => {
      options.conditions = ["@flotilla/source"];
    },
  });
  return {
    module: join(directory, "index.mjs"),
    remove: () => rm(directory, { recursive: true, force: true }),
  };
}

/** The helper, which the built sources cannot find beside themselves. */
export const HELPER: string = fileURLToPath(new URL("../helper/spawner.pl", import.meta.url));
