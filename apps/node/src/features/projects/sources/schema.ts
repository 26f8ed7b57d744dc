import type { ProjectSource, SourceFile } from "@flotilla/client";
import { SOURCE_LIMITS } from "@flotilla/client/internal";
import * as v from "valibot";
import { sourceInfoOf } from "./records.js";

/** Limits the part of a source that every manager's view and every listing has. */
const INFO_CHARACTERS_MAX = 65_536;

const path = v.pipe(v.string(), v.regex(/^(-|([A-Z]:)?\/[^\0]*)$/, "must be an absolute path"));

// Each check has its own message, because the default ones quote the value.
const content = v.pipe(v.string("must be a string"), v.check(isBase64, "must be base64"));
const mode = v.pipe(v.number(), v.integer(), v.minValue(0), v.maxValue(0o777));
const file = v.strictObject(
  { path, mode, content: v.exactOptional(content) },
  "a file has only a path, a mode and its content",
);

/** The source in an `up` request. */
export const ProjectSourceSchema: v.GenericSchema<unknown, ProjectSource> = v.pipe(
  v.strictObject({
    directory: path,
    composeFiles: v.array(path),
    hasDefaultFiles: v.exactOptional(v.boolean()),
    envFiles: v.array(path),
    profiles: v.array(v.string()),
    defaultProfiles: v.array(v.string()),
    files: v.pipe(v.array(file, "must be a list"), v.maxLength(SOURCE_LIMITS.files)),
  }),
  v.check(
    (source) => totalBytes(source.files) <= SOURCE_LIMITS.bytes,
    `the files exceed ${SOURCE_LIMITS.bytes / 1024} KiB; leave out the content of the largest`,
  ),
  v.check(
    (source) => JSON.stringify(sourceInfoOf(source)).length <= INFO_CHARACTERS_MAX,
    `the names of the files and profiles exceed ${INFO_CHARACTERS_MAX} characters`,
  ),
);

function isBase64(text: string): boolean {
  return Buffer.from(text, "base64").toString("base64") === text;
}

function totalBytes(files: readonly SourceFile[]): number {
  let bytes = 0;
  for (const { path, content = "" } of files) {
    bytes += Buffer.byteLength(path) + Buffer.byteLength(content, "base64");
  }
  return bytes;
}
