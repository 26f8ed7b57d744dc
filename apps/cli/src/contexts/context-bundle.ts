import { createHash, createPrivateKey, X509Certificate } from "node:crypto";
import { mkdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { deflateSync, inflateSync } from "node:zlib";
import { parseEndpoint } from "@flotilla/client";
import { CliError } from "../errors.js";
import type { Environment } from "../global-options.js";
import { certificatesDirectory, type NamedContext } from "./contexts-file.js";

const PREFIX = "flc1_";
const BYTES_MAX = 64 * 1_024;

/** Everything that a client needs to reach a cluster. Certificates and key are PEM. */
export interface ContextBundle {
  readonly name: string;
  readonly endpoints: readonly string[];
  readonly ca: string;
  readonly certificate: string;
  readonly key: string;
}

/** Encodes a bundle as one word that is safe in shells and CI variables. */
export function encodeBundle(bundle: ContextBundle): string {
  return PREFIX + deflateSync(JSON.stringify(bundle)).toString("base64url");
}

/** Decodes a bundle, given alone or with its import command. White space in it is ignored. */
export function decodeBundle(text: string): ContextBundle {
  try {
    const [, encoded = ""] =
      new RegExp(`${PREFIX}([\\w-]+)$`).exec(text.replaceAll(/\s/g, "")) ?? [];
    const json = inflateSync(Buffer.from(encoded, "base64url"), { maxOutputLength: BYTES_MAX });
    const bundle = JSON.parse(json.toString("utf8")) as ContextBundle;
    const certificate = new X509Certificate(bundle.certificate);
    const isUsable =
      /^[\w.@-]+$/.test(bundle.name) &&
      bundle.endpoints.every((url) => parseEndpoint(url).type === "tcp") &&
      certificate.checkIssued(new X509Certificate(bundle.ca)) &&
      certificate.checkPrivateKey(createPrivateKey(bundle.key));
    if (isUsable) return bundle;
    throw new Error("its parts do not belong together");
  } catch (cause) {
    throw new CliError("cannot import the context: it is incomplete or mistyped", {
      hint: `give the whole word that starts with ${PREFIX}, as flotilla context create prints it`,
      exitCode: 2,
      cause,
    });
  }
}

/** Writes a bundle's certificates and key beside the contexts file, and returns its context. */
export function storeBundle(environment: Environment, bundle: ContextBundle): NamedContext {
  const id = createHash("sha256").update(bundle.certificate).digest("hex").slice(0, 16);
  const directory = join(certificatesDirectory(environment), id);
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  const write = (name: string, text: string): string => {
    const path = join(directory, name);
    writeFileSync(`${path}.${process.pid}`, text, { mode: 0o600 });
    renameSync(`${path}.${process.pid}`, path);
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
