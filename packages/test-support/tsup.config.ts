import { defineConfig } from "tsup";
import { esm } from "../../tsup.base.js";

export default defineConfig(
  esm({
    index: "src/index.ts",
    abilities: "src/abilities.ts",
    campaign: "src/campaign.ts",
    conformance: "src/conformance.ts",
    "openstack/index": "src/openstack/index.ts",
  }),
);
