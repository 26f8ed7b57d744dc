import { createHash } from "node:crypto";
import { rmSync } from "node:fs";
import { dirname, join } from "node:path";
import type { ContextBundle, NamedContext } from "@flotilla/client/internal/context";
import type { Environment } from "../options/global-options.js";
import { certificatesDirectory, writePrivateFile } from "./contexts-file.js";

/** Writes a bundle's certificates and key beside the contexts file, and returns its context. */
export function storeBundle(environment: Environment, bundle: ContextBundle): NamedContext {
  const id = createHash("sha256").update(bundle.certificate).digest("hex").slice(0, 16);
  const directory = join(certificatesDirectory(environment), id);
  const write = (name: string, text: string): string => {
    const path = join(directory, name);
    writePrivateFile(path, text);
    return path;
  };
  return {
    endpoint: bundle.endpoints.join(),
    caFile: write("ca.crt", bundle.ca),
    certFile: write("client.crt", bundle.certificate),
    keyFile: write("client.key", bundle.key),
  };
}

/** Deletes the files that were stored for a context, unless one of the remaining contexts uses them. */
export function deleteStoredFiles(
  environment: Environment,
  { keyFile }: NamedContext,
  remaining: Readonly<Record<string, NamedContext>>,
): void {
  if (keyFile === undefined || dirname(dirname(keyFile)) !== certificatesDirectory(environment))
    return;
  const directory = dirname(keyFile);
  const files = Object.values(remaining).flatMap((each) => [
    each.caFile,
    each.certFile,
    each.keyFile,
  ]);
  if (files.some((file) => file !== undefined && dirname(file) === directory)) return;
  rmSync(directory, { recursive: true, force: true });
}
