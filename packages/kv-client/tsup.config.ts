import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { defineConfig } from "tsup";
import { esm } from "../../tsup.base.js";

// @bufbuild/protobuf is bundled, because it installs 2 MB and the client needs a twentieth of that.
// Its licence is this package's, except for the one file that has Google's at its top.
const wire = createRequire(import.meta.url).resolve("@bufbuild/protobuf/wire");
const varint = readFileSync(join(wire, "../varint.js"), "utf8");
export const PROTOBUF_NOTICE = [
  "// This package includes Protobuf-ES, Copyright Buf Technologies, Inc., Apache License 2.0. Its varint code is:",
  ...(varint.match(/^\/\/.*/gm) ?? []),
].join("\n");

export default defineConfig({
  ...esm({
    index: "src/index.ts",
    "recipes/index": "src/recipes/index.ts",
    internal: "src/internal.ts",
  }),
  banner: { js: PROTOBUF_NOTICE },
});
