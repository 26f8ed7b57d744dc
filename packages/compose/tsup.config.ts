import { defineConfig } from "tsup";
import { esm } from "../../tsup.base.js";

const base = esm({
  index: "src/index.ts",
  "convert/index": "src/convert/index.ts",
  internal: "src/internal.ts",
});

export default defineConfig({
  ...base,
  // Bundles the tar writer of @flotilla/image from its sources, which turbo.json lists.
  esbuildOptions(options, context) {
    base.esbuildOptions?.(options, context);
    options.conditions = ["@flotilla/source"];
  },
});
