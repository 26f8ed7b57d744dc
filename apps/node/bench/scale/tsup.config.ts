import { defineConfig } from "tsup";
import { esm } from "../../../../tsup.base.js";

// The benchmark imports the daemon's sources, and is no part of the published package.
export default defineConfig({
  ...esm({ main: "bench/scale/main.ts", group: "bench/scale/group-main.ts" }),
  outDir: "bench/scale/dist",
  external: ["@flotilla/test-support"],
  silent: true,
});
