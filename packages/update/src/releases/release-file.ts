import { createHash, randomUUID } from "node:crypto";
import { createReadStream } from "node:fs";
import { replaceFile } from "@flotilla/internal/node";
import { UpdateError } from "../errors.js";
import type { PublicKey } from "./keys.js";
import {
  type Manifest,
  notARelease,
  type Release,
  signManifest,
  verifyEnvelope,
} from "./release.js";

const ENVELOPE_BYTES_MAX = 16 * 1024;

/** Options of {@link writeRelease}. */
export interface WriteReleaseOptions extends Omit<Manifest, "sha256" | "size"> {
  /** The path of the payload. */
  readonly payload: string;
  /** The path of the release file. An existing file is replaced. */
  readonly output: string;
  /** An Ed25519 key in PEM. */
  readonly privateKey: string;
}

/** Signs a payload and writes the release file: the envelope on one line, then the payload. */
export async function writeRelease(options: WriteReleaseOptions): Promise<Manifest> {
  const { payload, output, privateKey, ...described } = options;
  const hash = createHash("sha256");
  let size = 0;
  for await (const chunk of createReadStream(payload) as AsyncIterable<Buffer>) {
    hash.update(chunk);
    size += chunk.length;
  }
  const manifest = { ...described, sha256: hash.digest("hex"), size };
  const envelope = signManifest(manifest, privateKey);
  await save(output, envelope, createReadStream(payload));
  return manifest;
}

/** A release file whose signature is valid. */
export interface OpenRelease {
  readonly release: Release;
  /**
   * The payload. It throws at the end if it does not match the manifest, so read it to the end. It can
   * be read once, either here or by `saveAs`.
   */
  readonly payload: AsyncIterable<Uint8Array>;
  /** Reads the payload, and stores the release file atomically and durably if it matches. */
  saveAs(path: string): Promise<void>;
}

/** Reads and verifies the envelope of a release file. The caller closes `source`. */
export async function openRelease(
  source: AsyncIterable<Uint8Array>,
  trusted: readonly PublicKey[],
): Promise<OpenRelease> {
  if (!trusted.every((key) => typeof key?.pem === "string")) {
    throw new UpdateError("invalid-key", "a trusted key is not a PublicKey", {
      hint: "pass the text of a PEM file through parsePublicKey",
    });
  }
  const chunks = source[Symbol.asyncIterator]();
  let head = Buffer.alloc(0);
  while (!head.includes(0x0a) && head.length <= ENVELOPE_BYTES_MAX) {
    const next = await chunks.next();
    if (next.done) break;
    head = Buffer.concat([head, next.value]);
  }
  const end = head.indexOf(0x0a);
  if (end === -1 || end > ENVELOPE_BYTES_MAX) throw notARelease();
  const envelope = head.toString("utf8", 0, end);
  const release = verifyEnvelope(envelope, trusted);
  const payload = verified(release, head.subarray(end + 1), chunks);
  return { release, payload, saveAs: (path) => save(path, envelope, whole(release, payload)) };
}

/** A payload that was read before is empty or partial, and would be stored as if it were verified. */
async function* whole(
  { version, size }: Manifest,
  payload: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  let seen = 0;
  for await (const chunk of payload) {
    seen += chunk.length;
    yield chunk;
  }
  if (seen === size) return;
  throw new UpdateError("invalid-release", `the payload of release ${version} was read already`, {
    hint: "save the release first, and then open the saved file",
  });
}

async function* verified(
  { version, sha256, size }: Manifest,
  first: Uint8Array,
  rest: AsyncIterator<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  const hash = createHash("sha256");
  let seen = 0;
  let next: IteratorResult<Uint8Array> = { value: first };
  for (; !next.done; next = await rest.next()) {
    seen += next.value.length;
    if (seen > size) break;
    hash.update(next.value);
    yield next.value;
  }
  if (seen === size && hash.digest("hex") === sha256) return;
  const problem = seen < size ? "is truncated" : "does not match its signature";
  throw new UpdateError("bad-signature", `the payload of release ${version} ${problem}`, {
    hint: "get the file again",
  });
}

async function save(
  path: string,
  envelope: string,
  payload: AsyncIterable<Uint8Array>,
): Promise<void> {
  async function* content(): AsyncGenerator<Uint8Array> {
    yield Buffer.from(`${envelope}\n`);
    yield* payload;
  }
  await replaceFile(path, content(), { mode: 0o666, temporary: `${path}.${randomUUID()}.partial` });
}
