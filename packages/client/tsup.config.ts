import { defineConfig } from "tsup";
import { esm } from "../../tsup.base.js";

export default defineConfig([
  {
    ...esm({
      index: "src/index.ts",
      "container-status": "src/status/index.ts",
      internal: "src/internal.ts",
    }),
    clean: ["!**/*.d.ts", "!context/**", "!docker/**", "!ssh/**"],
  },
  // These import the other entry points. Shared chunks would make the main one slower to load.
  {
    ...esm({
      "context/index": "src/context/index.ts",
      "docker/index": "src/docker/index.ts",
      "ssh/index": "src/ssh/index.ts",
    }),
    external: ["../index.js", "../ssh/index.js"],
    splitting: false,
    clean: false,
  },
]);
