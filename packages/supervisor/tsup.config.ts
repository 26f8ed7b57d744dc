import { defineConfig } from "tsup";
import { esm } from "../../tsup.base.js";

export default defineConfig(
  esm({
    index: "src/index.ts",
    "systemd/index": "src/systemd/index.ts",
    internal: "src/internal.ts",
  }),
);
