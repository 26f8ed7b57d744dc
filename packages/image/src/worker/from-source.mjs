// Starts a worker from the TypeScript sources, which Node.js 20 cannot load itself. Only tests and
// other users of the `@flotilla/source` condition get here.
import { createJiti } from "jiti";

await createJiti(import.meta.url, { nativeModules: ["zstddec"] }).import("./main.ts");
