import { defineConfig } from "tsup";
import { esm } from "../../tsup.base.js";

export default defineConfig(
  esm({
    index: "src/index.ts",
    "clients/grpc": "src/clients/grpc.ts",
    "clients/undici": "src/clients/undici.ts",
    "dns/index": "src/dns/index.ts",
    "testing/index": "src/testing/index.ts",
    internal: "src/internal.ts",
  }),
);
