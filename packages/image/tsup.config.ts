import { defineConfig } from "tsup";
import { esm } from "../../tsup.base.js";

export default defineConfig([
  {
    ...esm({
      index: "src/index.ts",
      "registry/index": "src/registry/index.ts",
      "registry/names": "src/registry/names.ts",
      "signature/index": "src/signature/index.ts",
      "aci/index": "src/aci/index.ts",
      "build/index": "src/build/index.ts",
      "build/context/index": "src/build/context/index.ts",
      "build/context/internal": "src/build/context/internal.ts",
      "registry/internal": "src/registry/internal.ts",
      internal: "src/internal.ts",
    }),
    clean: ["!**/*.d.ts", "!worker.js", "!worker.js.map"],
  },
  // Each thread loads its modules again, and one file loads faster than a dozen chunks.
  { ...esm({ worker: "src/worker/main.ts" }), splitting: false, clean: false },
]);
