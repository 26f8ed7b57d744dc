import { existsSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";

const MANIFEST = createRequire(import.meta.url).resolve("@flotilla/test-support/package.json");
const REPOSITORY = join(dirname(MANIFEST), "../..");
const BESIDE_CHECKOUT = join(REPOSITORY, "../shared/conformance");

/**
 * Returns the directory of one folder of third-party test data. That is the one beside the checkout if it exists, and
 * otherwise the one that `npm run conformance:fetch` fills.
 */
export function conformanceFolder(name: string): string {
  const beside = join(BESIDE_CHECKOUT, name);
  return existsSync(beside) ? beside : join(REPOSITORY, ".cache/conformance", name);
}

/** The reason to skip a test whose data is missing. */
export const NO_CONFORMANCE_DATA = "needs third-party data: run `npm run conformance:fetch`";
