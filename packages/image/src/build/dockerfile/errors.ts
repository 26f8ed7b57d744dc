import { ImageError } from "../../errors.js";

/** A place in a Dockerfile. */
export interface SourceLocation {
  /** The Dockerfile's name, or a description of an ONBUILD trigger's origin. */
  readonly file: string;
  readonly line: number;
}

const located = new WeakSet<object>();

/** Creates the error for a malformed instruction. {@link locate} adds the place. */
export function syntaxError(message: string, hint?: string): ImageError {
  return new ImageError("invalid-dockerfile", message, { hint });
}

/** Prefixes an error with `FILE:LINE:`, unless it names a place already. */
export function locate(error: unknown, { file, line }: SourceLocation): unknown {
  if (!(error instanceof Error) || located.has(error)) return error;
  const known = ImageError.is(error) ? error : undefined;
  const isFull = ["ENOSPC", "EDQUOT"].includes((error as NodeJS.ErrnoException).code ?? "");
  const code = known?.code ?? (isFull ? "no-space" : "build-failed");
  const result = new ImageError(code, `${file}:${line}: ${error.message}`, {
    cause: error,
    hint: known?.hint,
  });
  located.add(result);
  return result;
}

/** Calls `action` and adds the place to its error. */
export function at<T>(location: SourceLocation, action: () => T): T {
  try {
    return action();
  } catch (error) {
    throw locate(error, location);
  }
}

/** Quotes user text for a message. */
export function quote(text: string): string {
  return JSON.stringify(text.length > 200 ? `${text.slice(0, 200)}…` : text);
}
