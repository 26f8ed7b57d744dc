import { defineConfig } from "tsup";
import { esm } from "../../tsup.base.js";

export default defineConfig(
  esm({
    index: "src/index.ts",
    worker: "src/worker/main.ts",
    "registry/index": "src/registry/index.ts",
    "registry/names": "src/registry/names.ts",
    "signature/index": "src/signature/index.ts",
    "aci/index": "src/aci/index.ts",
    "build/index": "src/build/index.ts",
    "build/context/index": "src/build/context/index.ts",
  }),
);
