import { X509Certificate } from "node:crypto";
import { join, resolve } from "node:path";
import { createSecureContext } from "node:tls";
import { messageOf } from "@flotilla/internal";
import type { TlsSettings } from "../credentials.js";
import { type Places, readText } from "./files.js";
import { invalid, type Option, type Options } from "./options.js";

const CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;

/** Reads the certificates that the settings name, and checks that they are usable. */
export async function readTls(options: Options, places: Places): Promise<TlsSettings> {
  const read = async ({ value, origin }: Option): Promise<string> => {
    const home = places.environment["HOME"];
    const path = home && value.startsWith("~/") ? join(home, value.slice(2)) : value;
    return readText(resolve(places.directory, path)).catch((error) => {
      throw invalid(`${origin}: ${messageOf(error)}`);
    });
  };
  const verify = flag(options.get("verify")) !== false && flag(options.get("insecure")) !== true;
  const [caFile, certFile, keyFile] = ["cacert", "cert", "key"].map((name) => options.get(name));
  const ca = verify && caFile ? certificatesIn(await read(caFile), caFile) : undefined;
  if (certFile === undefined) return { verify, ca };

  const pair = { cert: await read(certFile), key: await read(keyFile ?? certFile) };
  try {
    createSecureContext(pair);
  } catch {
    throw invalid(`${certFile.origin}: cert and key must be a matching, unencrypted PEM pair`);
  }
  return { verify, ca, ...pair };
}

/** Leaves out the rest of the file, which may be a private key. */
function certificatesIn(text: string, { origin, value }: Option): string {
  try {
    const certificates = text.match(CERTIFICATE)?.map((pem) => new X509Certificate(pem));
    if (certificates !== undefined) return certificates.join("");
  } catch {
    // A damaged certificate gets the same message as none.
  }
  throw invalid(`${origin}: ${value} does not contain valid PEM certificates`);
}

function flag(option: Option | undefined): boolean | undefined {
  if (option === undefined) return undefined;
  if (/^(true|yes|on|1)$/i.test(option.value)) return true;
  if (/^(false|no|off|0)$/i.test(option.value)) return false;
  throw invalid(`${option.origin} must be true or false`, "name a CA file with cacert");
}
