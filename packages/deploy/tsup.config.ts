import { defineConfig } from "tsup";
import { esm } from "../../tsup.base.js";

export default defineConfig(
  esm({
    index: "src/index.ts",
    internal: "src/internal.ts",
    light: "src/light.ts",
    units: "src/units.ts",
  }),
);
