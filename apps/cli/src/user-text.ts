import { decodeText } from "@flotilla/internal";
import { CliError } from "./errors.js";

/** Decodes text that a user has written, without its byte order mark. Throws unless it is UTF-8. */
export function userText(bytes: Uint8Array, name: string): string {
  return decodeText(bytes, name, (message, hint) => new CliError(message, { hint }));
}
