/** The image manifest of the App Container specification 0.8.11 (spec/aci.md). */
import * as v from "valibot";
import { parseJson, validate } from "../oci/documents.js";
import type { Platform } from "../oci/types.js";
import { AC_IDENTIFIER } from "../registry/reference.js";

/** The largest manifest, in bytes. */
export const MANIFEST_BYTES_MAX: number = 1024 * 1024;

/** A label, annotation or environment variable. */
export interface Pair {
  readonly name: string;
  readonly value: string;
}

/** An image whose files come before those of the image that names it. */
export interface Dependency {
  readonly imageName: string;
  /** `sha512-` and at least half of the hash of the uncompressed tar. */
  readonly imageID?: string | undefined;
  readonly labels: readonly Pair[];
  /** Bytes. 0 means unknown. */
  readonly size?: number | undefined;
}

/** How to run an image. */
export interface App {
  readonly exec: readonly string[];
  readonly user: string;
  readonly group: string;
  readonly supplementaryGIDs?: readonly number[] | undefined;
  readonly workingDirectory?: string | undefined;
  readonly environment: readonly Pair[];
  readonly eventHandlers: readonly { readonly name: string }[];
  readonly isolators: readonly { readonly name: string; readonly value?: unknown }[];
  readonly mountPoints: readonly { readonly name: string; readonly path: string }[];
  readonly ports: readonly {
    readonly name: string;
    readonly protocol: string;
    readonly port: number;
  }[];
}

/** A parsed manifest. Fields that are not listed here are kept. */
export interface AciManifest {
  readonly acKind: "ImageManifest";
  readonly acVersion: string;
  readonly name: string;
  readonly labels: readonly Pair[];
  readonly annotations: readonly Pair[];
  readonly app?: App | undefined;
  readonly dependencies: readonly Dependency[];
  readonly pathWhitelist: readonly string[];
}

const list = <T extends v.GenericSchema>(item: T) => v.optional(v.array(item), []);
const count = v.pipe(v.number(), v.safeInteger("not an integer"), v.minValue(0, "negative"));
const text = v.pipe(v.string(), v.excludes("\0", "contains NUL"));
const required = v.pipe(text, v.nonEmpty("empty"));
const identifier = v.pipe(
  v.string(),
  v.maxLength(255, "longer than 255 characters"),
  v.regex(AC_IDENTIFIER, 'not lower-case letters and digits, separated by "-._~/"'),
);
const pairs = v.optional(
  v.pipe(
    v.array(v.object({ name: identifier, value: v.string() })),
    v.check((all) => new Set(all.map(({ name }) => name)).size === all.length, "a name repeats"),
  ),
  [],
);
const app = v.looseObject({
  exec: list(text),
  user: required,
  group: required,
  supplementaryGIDs: v.optional(v.array(count)),
  workingDirectory: v.optional(v.pipe(text, v.regex(/^(?:\/|$)/, "not an absolute path"))),
  environment: list(
    v.object({ name: v.pipe(v.string(), v.regex(/^[\w.-]+$/, "not a variable")), value: text }),
  ),
  eventHandlers: list(v.looseObject({ name: identifier })),
  isolators: list(v.object({ name: identifier, value: v.optional(v.unknown()) })),
  mountPoints: list(v.looseObject({ name: v.string(), path: required })),
  ports: list(v.looseObject({ name: v.string(), protocol: v.string(), port: count })),
});
const imageID = v.pipe(
  v.string(),
  v.regex(/^sha512-[0-9a-f]{64,128}$/, "not sha512- and 64 to 128 hexadecimal digits"),
);
const schema = v.looseObject({
  acKind: v.literal("ImageManifest"),
  acVersion: v.pipe(v.string(), v.regex(/^0\.\d+\.\d+/, "only versions 0.x.y are supported")),
  name: identifier,
  labels: pairs,
  annotations: pairs,
  app: v.optional(app),
  dependencies: list(
    v.object({
      imageName: identifier,
      imageID: v.optional(imageID),
      labels: pairs,
      size: v.optional(count),
    }),
  ),
  pathWhitelist: list(text),
});

/** Parses a manifest. Throws `invalid-manifest`, which names the first bad field. */
export function parseAciManifest(bytes: Uint8Array): AciManifest {
  const name = "the ACI's manifest";
  return validate<AciManifest>(schema, parseJson(bytes, name), name);
}

/** Returns the value of a label or annotation. */
export function valueIn(pairs: readonly Pair[], name: string): string | undefined {
  return pairs.find((pair) => pair.name === name)?.value;
}

/** The architectures that appc and OCI spell differently: label, architecture and variant. */
const ARCHITECTURES: readonly (readonly [string, string, string?])[] = [
  ["i386", "386"],
  ["aarch64", "arm64"],
  ["armv6l", "arm", "v6"],
  ["armv7l", "arm", "v7"],
];

/** Returns the platform that the labels name. An absent label is taken from `fallback`. */
export function platformOf(labels: readonly Pair[], fallback: Platform): Platform {
  const os = valueIn(labels, "os") ?? fallback.os;
  const arch = valueIn(labels, "arch");
  if (arch === undefined) return { ...fallback, os };
  const [, architecture = arch, variant] = ARCHITECTURES.find(([label]) => label === arch) ?? [];
  return { os, architecture, variant };
}

/** Returns the `os` and `arch` labels of a platform. */
export function platformLabels({ os, architecture, variant }: Platform): Pair[] {
  const known = ARCHITECTURES.findLast(
    ([, name, level]) => name === architecture && (!level || !variant || level === variant),
  );
  return [
    { name: "os", value: os },
    { name: "arch", value: known?.[0] ?? architecture },
  ];
}
