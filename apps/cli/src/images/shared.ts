import { ClientError, type CredentialsByRegistry, type ImageInfo } from "@flotilla/client";
import { DeployError, findCredentials } from "@flotilla/deploy/internal";
import { familiarReference, tryParseReference } from "@flotilla/image/reference";
import type { Context } from "../command-context.js";
import { CliError, fromDeployError } from "../errors.js";
import type { Environment } from "../options/global-options.js";
import { warningPrinter } from "../output/warnings.js";
import { printable, printableOutput } from "./printable.js";

/** Collects the values of a repeated option. */
export function collect(value: string, previous: readonly string[] = []): string[] {
  return [...previous, value];
}

/** Parses `NAME=VALUE` options. A bare `NAME` takes its value from `fallback`, if it is there. */
export function assignments(
  words: readonly string[] = [],
  fallback: Environment = {},
): Record<string, string> {
  const pairs = words.flatMap((word) => {
    const at = word.indexOf("=");
    const value = at === -1 ? fallback[word] : word.slice(at + 1);
    return value === undefined ? [] : [[at === -1 ? word : word.slice(0, at), value]];
  });
  return Object.fromEntries(pairs);
}

/** Returns a tag in the form that users write. */
export function familiar(tag: string): string {
  const reference = tryParseReference(tag);
  return printable(reference === undefined ? tag : familiarReference(reference));
}

/** Prints one line per name of each image, with its digest. `quiet` prints only digests. */
export function showImages(
  { output }: Context,
  verb: string,
  images: readonly ImageInfo[],
  quiet = false,
): Promise<void> {
  const lines = images.flatMap(({ digest, tags }) => {
    if (quiet) return digest;
    const names = tags.length === 0 ? [digest] : tags.map((tag) => `${familiar(tag)} ${digest}`);
    return names.map((name) => `${verb} ${name}`);
  });
  return output.show(images, () => lines.map((line) => `${line}\n`).join(""));
}

/** Looks up the user's Docker logins for these images, and warns of one that cannot be read. */
export function credentialsFor(
  references: readonly string[],
  environment: Environment,
  context: Context,
): Promise<CredentialsByRegistry> {
  return findCredentials(references, environment, warningPrinter(context));
}

/** Converts an error for display. Its text may come from an image or a registry. */
export function toCliError(error: unknown): unknown {
  if (DeployError.is(error)) return fromDeployError(error);
  if (ClientError.is(error) && error.code === "bad-endpoint") return error;
  if (!ClientError.is(error) && (error as Error | undefined)?.name !== "ImageError") return error;
  const { code, message, hint, details = [] } = error as ClientError;
  return new CliError(printableOutput(message), {
    code,
    hint: hint && printable(hint),
    details: details.map(printableOutput),
    cause: error,
  });
}

/** Runs a command's action and converts its error. */
export function escapingErrors(action: Promise<void>): Promise<void> {
  return action.catch((error: unknown) => Promise.reject(toCliError(error)));
}
