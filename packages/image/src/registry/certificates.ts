import { X509Certificate } from "node:crypto";
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { messageOf } from "@flotilla/internal";
import { ImageError } from "../errors.js";
import type { TlsSettings } from "./transport.js";

/** The CA bundles of Debian, Fedora, openSUSE and Alpine, in that order. */
const SYSTEM_BUNDLES = [
  "/etc/ssl/certs/ca-certificates.crt",
  "/etc/pki/tls/certs/ca-bundle.crt",
  "/etc/ssl/ca-bundle.pem",
  "/etc/ssl/cert.pem",
];

/** Returns the PEM certificates in a text, without the comments and keys around them. */
export function splitCertificates(text: string): string[] {
  return text.match(/-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g) ?? [];
}

/**
 * Returns the certificates of a PEM file, and nothing else that it contains. Throws
 * `invalid-config` if it has none, or a damaged one. `source` names the file in the error.
 */
export function parseCertificates(text: string, source: string): string {
  const invalid = (problem: string) =>
    new ImageError("invalid-config", `cannot read CA certificates from ${source}: ${problem}`, {
      hint: "use a PEM file; openssl x509 -inform DER -in FILE converts a binary one",
    });
  const certificates = splitCertificates(text).map((block, index) => {
    try {
      return new X509Certificate(block).toString();
    } catch {
      throw invalid(`certificate ${index + 1} is damaged`);
    }
  });
  if (certificates.length === 0) throw invalid("it contains no PEM certificate");
  return certificates.join("");
}

/**
 * Reads the operating system's CA bundle, which Node ignores by default. `SSL_CERT_FILE` replaces
 * it, and `NODE_EXTRA_CA_CERTS` adds to it. Files that cannot be read are skipped.
 *
 * @example
 * ```ts
 * createRegistryClient({ ca: () => systemCertificates(process.env) });
 * ```
 */
export async function systemCertificates(
  environment: Readonly<Record<string, string | undefined>>,
): Promise<string[]> {
  const { SSL_CERT_FILE: replacement, NODE_EXTRA_CA_CERTS: extra } = environment;
  const read = (path: string) => readFile(path, "utf8").catch(() => "");
  let bundle = "";
  for (const path of replacement ? [replacement] : SYSTEM_BUNDLES) bundle ||= await read(path);
  // Node drops its extra certificates as soon as a connection names others.
  return [bundle, extra ? await read(extra) : ""].filter((text) => text !== "");
}

/**
 * Reads a registry's TLS settings as Docker does. In `DIRECTORY/HOST[:PORT]`, each `*.crt` has CA
 * certificates, and `NAME.cert` with `NAME.key` is a client certificate. Of several client
 * certificates, the first by name is used. Throws `invalid-config` for an unusable file.
 */
export async function dockerCertificates(
  registry: string,
  directory = "/etc/docker/certs.d",
): Promise<TlsSettings> {
  const folder = join(directory, registry);
  const unreadable = (error: unknown): never => {
    const message = `cannot read the certificates of ${registry}: ${messageOf(error)}`;
    throw new ImageError("invalid-config", message, { cause: error, hint: `check ${folder}` });
  };
  const read = (name: string) => readFile(join(folder, name), "utf8").catch(unreadable);
  const names = await readdir(folder).catch((error: NodeJS.ErrnoException) =>
    // Only root may enter /etc/docker on some systems.
    ["ENOENT", "ENOTDIR", "EACCES"].includes(error.code ?? "") ? [] : unreadable(error),
  );
  const ca: string[] = [];
  for (const name of names.sort().filter((each) => each.endsWith(".crt"))) {
    ca.push(parseCertificates(await read(name), join(folder, name)));
  }
  const client = names.find((name) => /\.(?:cert|key)$/.test(name))?.replace(/\.\w+$/, "");
  if (client === undefined) return { ca };
  return { ca, client: { cert: await read(`${client}.cert`), key: await read(`${client}.key`) } };
}
