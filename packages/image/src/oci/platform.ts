import { ImageError } from "../errors.js";
import type { Platform } from "./types.js";

const ARCHITECTURE_ALIASES = new Map([
  ["x64", "amd64"],
  ["x86_64", "amd64"],
  ["aarch64", "arm64"],
  ["ia32", "386"],
  ["i386", "386"],
  ["ppc64", "ppc64le"],
]);
const DEFAULT_VARIANTS = new Map([
  ["amd64", "v1"],
  ["arm64", "v8"],
  ["arm", "v7"],
]);

/** Returns Go's name of an architecture, which images use: `amd64` for `x64`. */
export function architectureOf(name: string): string {
  return ARCHITECTURE_ALIASES.get(name) ?? name;
}

/** Returns the platform of the images that this machine runs. */
export function hostPlatform(): Platform {
  return { os: "linux", architecture: architectureOf(process.arch) };
}

/** Parses `OS/ARCHITECTURE[/VARIANT]`. Throws `invalid-argument` if the text has another form. */
export function parsePlatform(text: string): Platform {
  const [, os, architecture, variant] = /^(\w+)\/(\w+)(?:\/([\w.]+))?$/.exec(text) ?? [];
  if (os === undefined || architecture === undefined) {
    throw new ImageError("invalid-argument", `invalid platform ${JSON.stringify(text)}`, {
      hint: "write OS/ARCHITECTURE[/VARIANT], such as linux/amd64",
    });
  }
  return { os, architecture: architectureOf(architecture), ...(variant && { variant }) };
}

/** Formats a platform as `OS/ARCHITECTURE[/VARIANT]`. */
export function formatPlatform({ os, architecture, variant }: Platform): string {
  return variant ? `${os}/${architecture}/${variant}` : `${os}/${architecture}`;
}

/** The variant as a number: `v7` is 7. Returns 0 if there is none and NaN if it is not numeric. */
export function variantLevel({ architecture, variant }: Platform): number {
  const name = variant || DEFAULT_VARIANTS.get(architectureOf(architecture)) || "0";
  return Number(name.replace(/^v/, ""));
}

/** Returns true if a `machine` can run an image that was built for `image`. Older variants match. */
export function platformMatches(machine: Platform, image: Platform): boolean {
  return (
    machine.os === image.os &&
    architectureOf(machine.architecture) === architectureOf(image.architecture) &&
    (machine.variant === image.variant || variantLevel(image) <= variantLevel(machine))
  );
}
