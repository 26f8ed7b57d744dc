import { defineConfig } from "tsup";
import { esm } from "../../tsup.base.js";

export default defineConfig(
  esm({
    index: "src/index.ts",
    "container-status": "src/container-status.ts",
    "context/index": "src/context/index.ts",
    "ssh/index": "src/ssh/index.ts",
  }),
);
