import { ClientError } from "@flotilla/client";
import { DeployError } from "@flotilla/deploy/internal/light";
import { CliError, fromDeployError } from "../errors.js";
import { printable, printableOutput } from "./printable.js";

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
