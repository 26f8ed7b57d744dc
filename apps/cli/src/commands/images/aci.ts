import { createReadStream } from "node:fs";
import type { PostAci } from "@flotilla/client";
import { messageOf } from "@flotilla/internal";
import { CliError } from "../../errors.js";

const SIGNATURE_BYTES_MAX = 1024 * 1024;

/** The options of `image load` that concern App Container images. */
export interface AciOptions {
  readonly format?: string;
  readonly signature?: string;
  readonly skipVerify?: boolean;
}

/** Returns how to verify the input of `image load`, or undefined if it is not an ACI. */
export async function aciRequest(
  input: string,
  { format, signature, skipVerify }: AciOptions,
): Promise<PostAci | undefined> {
  const hasAciOptions = signature !== undefined || skipVerify === true;
  if (format === "oci" && hasAciOptions) {
    throw new CliError("--signature and --skip-verify apply only to an ACI", { exitCode: 2 });
  }
  if (format === undefined ? !input.endsWith(".aci") && !hasAciOptions : format !== "aci") {
    return undefined;
  }
  if (skipVerify) return { skipVerify };
  const hint = "name its signature with --signature FILE, or load it unchecked with --skip-verify";
  if (signature === undefined && input === "-") {
    throw new CliError("an ACI on standard input has no signature", { hint, exitCode: 2 });
  }
  const chunks: Buffer[] = [];
  try {
    const file = createReadStream(signature ?? `${input}.asc`, { end: SIGNATURE_BYTES_MAX });
    for await (const chunk of file) chunks.push(chunk as Buffer);
  } catch (cause) {
    throw new CliError(`cannot read the ACI's signature: ${messageOf(cause)}`, { hint, cause });
  }
  const bytes = Buffer.concat(chunks);
  if (bytes.length > SIGNATURE_BYTES_MAX) {
    throw new CliError("the ACI's signature is larger than 1 MiB", { hint });
  }
  return { signature: bytes.toString("base64") };
}
