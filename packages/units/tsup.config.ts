import { defineConfig } from "tsup";
import { esm } from "../../tsup.base.js";

export default defineConfig(
  esm({
    index: "src/index.ts",
    // A second name for the same makes index.js a list of exports, with all code in files beside it: only so do
    // bundlers leave out what a program does not use.
    all: "src/index.ts",
    analyze: "src/analyze/index.ts",
    editor: "src/editor/index.ts",
    lint: "src/lint/main.ts",
    node: "src/node/index.ts",
    internal: "src/internal.ts",
  }),
);
