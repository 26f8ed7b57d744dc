// The image service's program. A machine starts it for most new containers, so it loads one cached bundle.
import { join } from "node:path";
import { setFlagsFromString } from "node:v8";
import { loadOwnBundle } from "../../../own-bundle.js";
import type { main } from "./main.js";

const filename = join(import.meta.dirname, "image-service.cjs");
const bundle = loadOwnBundle<{ main: typeof main }>(filename, "image-service");

function onListening(): void {
  bundle.saveCache();
  // Not earlier: under other flags, V8 refuses the bundle's cache and that of Node's own modules.
  // A small young generation frees the buffers of a transfer sooner.
  setFlagsFromString("--semi-space-growth-factor=1");
  // Optimizing undici's HTTP parser takes longer than all the parsing.
  setFlagsFromString("--no-wasm-tier-up --no-wasm-dynamic-tiering");
}

bundle.exports.main(JSON.parse(process.argv[2] ?? ""), onListening);
