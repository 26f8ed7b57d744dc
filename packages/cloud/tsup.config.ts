import { defineConfig } from "tsup";
import { esm } from "../../tsup.base.js";

export default defineConfig(
  esm({
    index: "src/index.ts",
    "service-scaling/index": "src/service-scaling/index.ts",
    "host-packages/index": "src/host-packages/index.ts",
    "local/index": "src/local/index.ts",
    "openstack/index": "src/openstack/index.ts",
    "providers/index": "src/providers/index.ts",
    internal: "src/internal.ts",
    "host-packages/internal": "src/host-packages/internal.ts",
  }),
);
