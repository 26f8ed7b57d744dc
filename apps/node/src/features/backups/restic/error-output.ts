import { ResticError } from "./errors.js";

/** A run of restic that has failed. */
export interface FailedRun {
  readonly error: ResticError;
  /** All of its error output, with one character for each byte, because file names need not be UTF-8. */
  readonly output: string;
}

/** This holds the errors of about 70,000 files. */
const OUTPUT_BYTES_MAX = 64 << 20;

/**
 * Calls `run` with a `readErrors` option for restic. Resolves to undefined if restic succeeds. Rejects if
 * anything else fails, or if the output is too long to keep.
 */
export async function catchFailure(
  run: (readErrors: (chunk: Buffer) => void) => Promise<unknown>,
): Promise<FailedRun | undefined> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  try {
    await run((chunk) => {
      bytes += chunk.length;
      if (bytes <= OUTPUT_BYTES_MAX) chunks.push(chunk);
    });
    return undefined;
  } catch (error) {
    if (!(error instanceof ResticError) || bytes > OUTPUT_BYTES_MAX) throw error;
    return { error, output: Buffer.concat(chunks).toString("latin1") };
  }
}
