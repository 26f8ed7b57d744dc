import { createPrivateKey, type KeyObject, X509Certificate } from "node:crypto";

/** A certificate chain and its private key, both PEM. */
export interface KeyPair {
  readonly chain: string;
  readonly key: string;
}

/** A pair that Caddy can serve, with its validity in milliseconds since the epoch. */
export interface CheckedPair extends KeyPair {
  readonly notBefore: number;
  readonly notAfter: number;
}

/** Chains are part of every machine's view. */
const CHAIN_LENGTH_MAX = 10;
const CURVES = ["prime256v1", "secp384r1", "secp521r1"];

/**
 * Checks a pair for a host and returns it in canonical form. Either text may contain other PEM blocks.
 * Throws an Error that says what is wrong, because Caddy would refuse its whole configuration.
 */
export function checkKeyPair(host: string, pair: KeyPair, now: number): CheckedPair {
  const certificates = parseChain(pair.chain);
  const key = parseKey(pair.key);
  const [leaf] = certificates;
  if (!leaf?.checkPrivateKey(key)) {
    throw new Error("the private key does not belong to the first certificate");
  }
  const covers = host.startsWith("*")
    ? leaf.subjectAltName?.toLowerCase().split(", ").includes(`dns:${host}`)
    : leaf.checkHost(host, { subject: "never", partialWildcards: false });
  if (!covers) {
    const names = leaf.subjectAltName?.slice(0, 200) ?? "no subject alternative name";
    throw new Error(`the certificate is not valid for ${host}: it has ${names}`);
  }
  const notAfter = Date.parse(leaf.validTo);
  if (notAfter <= now) throw new Error(`the certificate expired on ${leaf.validTo}`);
  return {
    chain: certificates.map((certificate) => certificate.toString()).join(""),
    key: key.export({ type: "pkcs8", format: "pem" }).toString(),
    notBefore: Date.parse(leaf.validFrom),
    notAfter,
  };
}

/** The PEM certificates in a text. Throws if there is none, or if one is damaged. */
export function parseChain(text: string): X509Certificate[] {
  const blocks = text.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
  if (blocks.length === 0) throw new Error("no PEM certificate was found");
  if (blocks.length > CHAIN_LENGTH_MAX) {
    throw new Error(`there are ${blocks.length} certificates; the limit is ${CHAIN_LENGTH_MAX}`);
  }
  try {
    return blocks.map((block) => new X509Certificate(block));
  } catch (cause) {
    throw new Error("a PEM certificate is damaged", { cause });
  }
}

function parseKey(text: string): KeyObject {
  const [block] =
    /-----BEGIN (RSA |EC |)PRIVATE KEY-----[^-]+-----END \1PRIVATE KEY-----/.exec(text) ?? [];
  if (block === undefined) throw new Error("no unencrypted PEM private key was found");
  let key: KeyObject;
  try {
    key = createPrivateKey(block);
  } catch (cause) {
    throw new Error("the PEM private key is damaged", { cause });
  }
  const { asymmetricKeyType: type, asymmetricKeyDetails: details } = key;
  const isRsa = type === "rsa" && (details?.modulusLength ?? 0) >= 2048;
  if (isRsa || type === "ed25519" || CURVES.includes(details?.namedCurve ?? "")) return key;
  throw new Error("the key must be RSA with at least 2048 bits, P-256, P-384, P-521 or Ed25519");
}
