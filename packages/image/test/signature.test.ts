import { generateKeyPairSync, sign } from "node:crypto";
import { HttpResponse, http } from "msw";
import { describe, expect, test } from "vitest";
import { digestOf } from "../src/oci/digest.js";
import { MediaType } from "../src/oci/media-types.js";
import { createRegistryClient } from "../src/registry/index.js";
import {
  checkSignature,
  findSignatures,
  fingerprintOf,
  generateKeyPair,
  readPrivateKey,
  readPublicKey,
  signImage,
  uploadSignatures,
} from "../src/signature/index.js";
import { manifest, noWait } from "./registry/fixtures.js";
import { mockTransport } from "./registry/mock-transport.js";

const DIGEST = digestOf(manifest.bytes);
const OTHER = digestOf("other");
const newPair = () => generateKeyPairSync("ec", { namedCurve: "P-256" });
const { privateKey, publicKey } = newPair();
const pem = (key, type = "spki", more = {}) => key.export({ type, format: "pem", ...more });
const base64 = (text) => Buffer.from(text).toString("base64");
const signaturesOf = (digest, key = privateKey) =>
  signImage("r.test/web", digest, key).signatures.map((signature) => ({
    ...signature,
    fingerprint: fingerprintOf(publicKey),
  }));

describe("keys", () => {
  test("a generated key opens only with its password, also with a BOM and CRLF", async () => {
    const pair = await generateKeyPair("pw");
    const mangle = (text) => `\ufeff${text.replaceAll("\n", "\r\n")}`;
    const key = await readPrivateKey(mangle(pair.privateKey), "pw");
    const [signature] = signaturesOf(DIGEST, key);
    expect(checkSignature(signature, DIGEST, readPublicKey(mangle(pair.publicKey)))).toBe("valid");
    await expect(readPrivateKey(pair.privateKey, "no")).rejects.toThrow("the password is wrong");
  });

  test("reads the PEM files that OpenSSL writes", async () => {
    const encrypted = pem(privateKey, "pkcs8", { cipher: "aes-256-cbc", passphrase: "pw" });
    for (const text of [pem(privateKey, "pkcs8"), pem(privateKey, "sec1"), encrypted]) {
      expect(signImage("r", DIGEST, await readPrivateKey(text, "pw")).publicKey).toBe(
        pem(publicKey),
      );
    }
    await expect(readPrivateKey(encrypted, "no")).rejects.toThrow("the password is wrong");
    await expect(readPrivateKey(pem(publicKey))).rejects.toThrow("not a private key");
  });

  test("refuses a key file that asks for gigabytes of memory", async () => {
    const kdf = { name: "scrypt", params: { N: 2 ** 24, r: 8, p: 1 }, salt: "" };
    const cipher = { name: "nacl/secretbox", nonce: "" };
    const body = base64(JSON.stringify({ kdf, cipher, ciphertext: "" }));
    const label = "ENCRYPTED COSIGN PRIVATE KEY";
    const file = `-----BEGIN ${label}-----\n${body}\n-----END ${label}-----\n`;
    await expect(readPrivateKey(file)).rejects.toThrow(/^the private key is damaged/);
  });

  test.each([
    ["not a public key", ""],
    ["is a private key", pem(publicKey) + pem(privateKey, "pkcs8")],
    ["found 2 PEM blocks", pem(publicKey).repeat(2)],
    ["is damaged", pem(publicKey).replace(/\n.{8}/, "\n")],
    ["ed25519 is not supported", pem(generateKeyPairSync("ed25519").publicKey)],
    ["1024 bits is not", pem(generateKeyPairSync("rsa", { modulusLength: 1024 }).publicKey)],
  ])("refuses a public key: %s", (message, text) => {
    expect(() => readPublicKey(text)).toThrow(message);
  });
});

describe.each(signaturesOf(DIGEST))("a $format signature", (signed) => {
  test("is valid only for its key, its digest and its payload", () => {
    expect(checkSignature(signed, DIGEST, publicKey)).toBe("valid");
    expect(checkSignature(signed, OTHER, publicKey)).toBe("wrong-image");
    expect(checkSignature(signed, DIGEST, newPair().publicKey)).toBe("wrong-key");
    const payload = base64(atob(signed.payload).replace(DIGEST.slice(7), OTHER.slice(7)));
    expect(checkSignature({ ...signed, payload }, OTHER, publicKey)).toBe("wrong-key");
    expect(checkSignature({ ...signed, signature: "!" }, DIGEST, publicKey)).toBe("wrong-key");
  });
});

test("an attestation by the same key is not a signature", () => {
  const payload = atob(signaturesOf(DIGEST)[0].payload).replace("cosign/sign/v1", "vuln/v1");
  const encoded = `DSSEv1 28 application/vnd.in-toto+json ${payload.length} ${payload}`;
  const signature = sign("sha256", Buffer.from(encoded), privateKey).toString("base64");
  const attestation = { format: "bundle", payload: base64(payload), signature };
  expect(checkSignature(attestation, DIGEST, publicKey)).toBe("not-a-signature");
});

/** A registry with the referrers API, which Debian's lacks. It lists one referrer per page. */
function registry(referrersStatus = () => 200) {
  const base = "https://r.test/v2/web";
  const content = new Map([[DIGEST, manifest.bytes]]);
  const referrers = [];
  let uploaded = Buffer.alloc(0);
  const bodyOf = async (request) => Buffer.from(await request.arrayBuffer());
  const status = (code) =>
    new HttpResponse(null, { status: code, headers: { location: `${base}/upload` } });
  const transport = mockTransport(
    http.get(`${base}/referrers/:digest`, ({ params, request }) => {
      if (referrersStatus() !== 200) return status(referrersStatus());
      const page = Number(new URL(request.url).searchParams.get("page"));
      const all = referrers.filter(({ subject }) => subject.digest === params.digest);
      const headers = page + 1 < all.length ? { link: `<?page=${page + 1}>; rel="next"` } : {};
      const manifests = all.slice(page, page + 1);
      return HttpResponse.json({ schemaVersion: 2, manifests }, { headers });
    }),
    http.get(`${base}/:kind/:name`, ({ params: { name } }) =>
      content.has(name) ? new HttpResponse(content.get(name)) : status(404),
    ),
    http.head(`${base}/blobs/*`, () => status(404)),
    http.post(`${base}/blobs/uploads/`, () => status(202)),
    http.patch(`${base}/upload`, async ({ request }) => {
      uploaded = await bodyOf(request);
      return status(202);
    }),
    http.put(`${base}/upload`, () => content.set(digestOf(uploaded), uploaded) && status(201)),
    http.put(`${base}/manifests/:name`, async ({ params, request }) => {
      const bytes = await bodyOf(request);
      content.set(params.name, bytes);
      const { subject, artifactType, mediaType } = JSON.parse(bytes);
      const digest = digestOf(bytes);
      if (subject) referrers.push({ subject, artifactType, mediaType, digest, size: bytes.length });
      return status(201);
    }),
  );
  const repository = createRegistryClient({ transport, retry: noWait }).repository("r.test/web");
  const verdicts = async (digest, options) => {
    const { signatures, failures } = await findSignatures(repository, digest, options);
    return [
      ...signatures.map((s) => `${s.format} ${checkSignature(s, digest, publicKey)}`),
      ...failures,
    ];
  };
  return { repository, content, verdicts };
}

test("signatures add up, and a registry with the referrers API gets no fallback tag", async () => {
  const { repository, content, verdicts } = registry();
  expect(await verdicts(DIGEST)).toEqual([]);
  await uploadSignatures(repository, DIGEST, signaturesOf(DIGEST, newPair().privateKey));
  await uploadSignatures(repository, DIGEST, signaturesOf(DIGEST));
  expect(await verdicts(DIGEST)).toEqual([
    "bundle wrong-key",
    "bundle valid",
    "simple-signing wrong-key",
    "simple-signing valid",
  ]);
  expect(content.has(DIGEST.replace(":", "-"))).toBe(false);
  await expect(uploadSignatures(repository, OTHER, [])).rejects.toMatchObject({
    code: "not-found",
  });
});

test("the fallback tag is read even if the referrers API is refused", async () => {
  let status = 404;
  const { repository, verdicts } = registry(() => status);
  await uploadSignatures(repository, DIGEST, signaturesOf(DIGEST).slice(0, 1));
  status = 403;
  expect(await verdicts(DIGEST)).toEqual(["bundle valid", expect.stringContaining("403")]);
});

test.each([
  ["altered", Buffer.from("{}"), /signature.*sha256:/],
  ["too large", Buffer.alloc(70_000), /exceeds 64 KiB/],
])("a payload that is %s hides no other signature", async (_, bytes, failure) => {
  const { repository, content, verdicts } = registry();
  const signatures = signaturesOf(DIGEST);
  await uploadSignatures(repository, DIGEST, signatures);
  content.set(digestOf(atob(signatures[1].payload)), bytes);
  expect(await verdicts(DIGEST)).toEqual(["bundle valid", expect.stringMatching(failure)]);
});

test("the signature of an index covers exactly the images that it lists", async () => {
  const { repository, content, verdicts } = registry();
  const manifests = [
    { mediaType: manifest.mediaType, digest: DIGEST, size: manifest.bytes.length },
  ];
  const index = JSON.stringify({ schemaVersion: 2, mediaType: MediaType.ociIndex, manifests });
  content.set("1", Buffer.from(index)).set(digestOf(index), Buffer.from(index));
  await uploadSignatures(repository, digestOf(index), signaturesOf(digestOf(index)));
  expect(await verdicts(DIGEST, { tag: "1" })).toEqual(["bundle valid", "simple-signing valid"]);
  expect(await verdicts(OTHER, { tag: "1" })).toEqual([]);
  const [signed] = (await findSignatures(repository, DIGEST, { tag: "1" })).signatures;
  expect(checkSignature(signed, OTHER, publicKey)).toBe("wrong-image");
  const altered = { ...signed, index: base64(index.replace(DIGEST, OTHER)) };
  expect(checkSignature(altered, OTHER, publicKey)).toBe("wrong-image");
});
