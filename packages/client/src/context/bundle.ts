import { createPrivateKey, X509Certificate } from "node:crypto";
import { parseEndpoint } from "../endpoint.js";
import { ClientError } from "../index.js";

const PREFIX = "flc1_";
const BYTES_MAX = 64 * 1_024;

/** Loaded on first use, so that programs with a saved context start without it. */
const zlib = (): typeof import("node:zlib") => process.getBuiltinModule("node:zlib");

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
  return PREFIX + zlib().deflateSync(JSON.stringify(bundle)).toString("base64url");
}

/** Decodes a bundle, given alone or with its import command. White space in it is ignored. */
export function decodeBundle(text: string): ContextBundle {
  try {
    const [, encoded = ""] =
      new RegExp(`${PREFIX}([\\w-]+)$`).exec(text.replaceAll(/\s/g, "")) ?? [];
    const json = zlib().inflateSync(Buffer.from(encoded, "base64url"), {
      maxOutputLength: BYTES_MAX,
    });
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
    throw new ClientError(
      "bad-context",
      "cannot import the context: it is incomplete or mistyped",
      {
        hint: `give the whole word that starts with ${PREFIX}, as flotilla context create prints it`,
        cause,
      },
    );
  }
}
