/** The steps of the program `precopy`. steps.ts describes them. */
export type StepName = "fingerprint" | "match" | "list" | "prune" | "digest" | "check";

/** The file in the target's work directory that names the kept files, as tar's `--exclude-from` reads them. */
export const KEPT_FILE = "kept";
