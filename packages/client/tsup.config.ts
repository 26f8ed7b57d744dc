import { defineConfig } from "tsup";
import { esm } from "../../tsup.base.js";

export default defineConfig(
  esm({
    index: "src/index.ts",
    "container-status": "src/status/index.ts",
    "context/index": "src/context/index.ts",
    "context/internal": "src/context/internal.ts",
    "docker/index": "src/docker/index.ts",
    internal: "src/internal.ts",
    "ssh/index": "src/ssh/index.ts",
  }),
);
