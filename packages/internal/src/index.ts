export { abortable, anySignal, sleep } from "./signals.js";

/** Returns an error's message, or the text of any other thrown value. */
export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
