import { createRequire } from "node:module";

/**
 * The version of this package. The path is the same from src/ and from dist/. Resolving the package's
 * name instead would take milliseconds.
 */
export const version: string = createRequire(import.meta.url)("../package.json").version;
