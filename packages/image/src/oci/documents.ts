import * as v from "valibot";
import type { Layer, ResolvedImage } from "../api/image.js";
import { ImageError } from "../errors.js";
import { isDigest } from "./digest.js";
import { MANIFEST_MEDIA_TYPES, MediaType } from "./media-types.js";
import type { Digest, ImageConfig, Index, Manifest } from "./types.js";

/** The largest image configuration that the store accepts, in bytes. */
export const MAX_CONFIG_BYTES: number = 8 * 1024 * 1024;

/** A parsed manifest or index. */
export type ManifestOrIndex =
  | { readonly mediaType: string; readonly manifest: Manifest }
  | { readonly mediaType: string; readonly index: Index };

const LAYER_TYPE =
  /^application\/vnd\.(oci\.image\.layer|docker\.image\.rootfs)\..*(tar|gzip|zstd)$/;

const digest = v.pipe(v.string(), v.check(isDigest, "not a sha256 or sha512 digest"));
const text = v.optional(v.string());
const texts = v.optional(v.array(v.string()));
const number = v.optional(v.number());
const labels = v.optional(v.record(v.string(), v.string()));
const set = v.optional(v.record(v.string(), v.looseObject({})));
const platform = { os: v.string(), architecture: v.string(), variant: text };
const descriptor = v.looseObject({
  mediaType: v.string(),
  digest,
  size: v.pipe(v.number(), v.safeInteger(), v.minValue(0)),
  urls: texts,
  platform: v.optional(v.looseObject(platform)),
  annotations: labels,
});
const common = { schemaVersion: v.literal(2), mediaType: text, annotations: labels };
const manifestSchema = v.looseObject({
  ...common,
  config: descriptor,
  layers: v.optional(v.array(descriptor), []),
});
const indexSchema = v.looseObject({ ...common, manifests: v.array(descriptor) });
const healthcheck = v.looseObject({
  Test: texts,
  Interval: number,
  Timeout: number,
  StartPeriod: number,
  StartInterval: number,
  Retries: number,
});
const containerConfig = v.looseObject({
  User: text,
  Env: texts,
  Entrypoint: texts,
  Cmd: texts,
  WorkingDir: text,
  StopSignal: text,
  ExposedPorts: set,
  Volumes: set,
  Labels: labels,
  Healthcheck: v.optional(healthcheck),
  Shell: texts,
  OnBuild: texts,
});
const historyEntry = v.looseObject({
  created: text,
  created_by: text,
  author: text,
  comment: text,
  empty_layer: v.optional(v.boolean()),
});
const configSchema = v.looseObject({
  ...platform,
  created: text,
  author: text,
  config: v.optional(containerConfig),
  rootfs: v.looseObject({ type: v.literal("layers"), diff_ids: v.optional(v.array(digest), []) }),
  history: v.optional(v.array(historyEntry)),
});

function invalid(name: string, problem: string): ImageError {
  return new ImageError("invalid-manifest", `${name} is not valid: ${problem}`);
}

/** Parses JSON and drops `null` fields, which Go writes for empty lists and maps. */
export function parseJson(bytes: Uint8Array, name: string): unknown {
  try {
    return JSON.parse(new TextDecoder().decode(bytes), (_, value) => value ?? undefined);
  } catch {
    throw invalid(name, "it is not JSON");
  }
}

/** Checks a document against a schema. The error names the first bad field. */
export function validate<T>(schema: v.GenericSchema<unknown, T>, json: unknown, name: string): T {
  const result = v.safeParse(schema, json, { abortEarly: true });
  if (result.success) return result.output;
  const [issue] = result.issues;
  const field = JSON.stringify(v.getDotPath(issue)?.slice(0, 100) ?? ".");
  const problem = issue.kind === "schema" ? `expected ${issue.expected}` : issue.message;
  throw invalid(name, `field ${field}: ${issue.received === "undefined" ? "missing" : problem}`);
}

/**
 * Parses a manifest or index. A document that could be read as both, or whose type differs from
 * `declaredType`, is refused: one digest must not mean two images (CVE-2021-41190).
 */
export function parseManifest(
  bytes: Uint8Array,
  name: string,
  declaredType?: string,
): ManifestOrIndex {
  const json = validate(v.looseObject({ mediaType: text }), parseJson(bytes, name), name);
  if (json["schemaVersion"] === 1) {
    throw new ImageError("unsupported", `${name} uses Docker's obsolete schema 1`, {
      hint: "push the image again with a current tool",
    });
  }
  const isIndex = "manifests" in json;
  if (isIndex && ("layers" in json || "config" in json)) {
    throw invalid(name, "it has the fields of both an index and a manifest");
  }
  const allowed: string[] = isIndex
    ? [MediaType.ociIndex, MediaType.dockerIndex]
    : [MediaType.ociManifest, MediaType.dockerManifest];
  // Servers of static files declare types such as application/json, which say nothing.
  const declared = MANIFEST_MEDIA_TYPES.find((type) => type === declaredType?.split(";")[0]);
  const mediaType = json.mediaType ?? declared ?? allowed[0]!;
  if (!allowed.includes(mediaType) || (declared ?? mediaType) !== mediaType) {
    const claimed = JSON.stringify(declared ?? mediaType);
    throw invalid(name, `its content does not match the media type ${claimed}`);
  }
  if (isIndex) return { mediaType, index: validate(indexSchema, json, name) };
  const manifest = validate(manifestSchema, json, name);
  checkIsImage(manifest, name);
  return { mediaType, manifest };
}

function checkIsImage({ config, layers }: Manifest, name: string): void {
  const isConfig = [MediaType.ociConfig, MediaType.dockerConfig].some(
    (t) => t === config.mediaType,
  );
  const other = isConfig ? layers.find((layer) => !LAYER_TYPE.test(layer.mediaType)) : config;
  if (other === undefined) return;
  const type = JSON.stringify(other.mediaType);
  throw new ImageError("unsupported", `${name} is not a container image: it contains ${type}`);
}

/** Parses the `index.json` of an OCI layout. */
export function parseIndex(bytes: Uint8Array, name: string): Index {
  return validate(indexSchema, parseJson(bytes, name), name);
}

/** Parses an image configuration. Unknown fields are kept. */
export function parseConfig(bytes: Uint8Array, name: string): ImageConfig {
  return validate(configSchema, parseJson(bytes, name), name);
}

/** Combines a manifest with its configuration, and checks that they agree. */
export function describeImage(
  identity: { digest: Digest; mediaType: string; indexDigests: readonly Digest[] },
  manifest: Manifest,
  configBytes: Uint8Array,
): ResolvedImage {
  const id = manifest.config.digest;
  const config = parseConfig(configBytes, `configuration ${id}`);
  const diffIds = config.rootfs.diff_ids;
  if (diffIds.length !== manifest.layers.length) {
    const counts = `${manifest.layers.length} layers, but its configuration has ${diffIds.length}`;
    throw invalid(`manifest ${identity.digest}`, `it has ${counts}`);
  }
  const layers = manifest.layers.map((layer, i): Layer => ({ ...layer, diffId: diffIds[i]! }));
  const size = layers.reduce((sum, layer) => sum + layer.size, manifest.config.size);
  return { ...identity, id, manifest, config, layers, size };
}
