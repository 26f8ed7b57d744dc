import { posix } from "node:path";
import { gunzipSync } from "node:zlib";
import { messageOf } from "@flotilla/internal";
import type { PlannedFile } from "../plan.js";
import type { Field } from "./field.js";

/** The most that the compressed files of one cloud-config may expand to, in total. */
const EXPANDED_BYTES_MAX = 64 * 1024 * 1024;
const ENCODINGS = [
  "b64",
  "base64",
  "gz",
  "gzip",
  "gz+b64",
  "gz+base64",
  "gzip+b64",
  "gzip+base64",
] as const;

/** Reads `write_files`. If a path is given twice, the last entry applies. */
export function readFiles(list: Field): PlannedFile[] {
  const files = new Map<string, PlannedFile>();
  let room = EXPANDED_BYTES_MAX;
  for (const item of list.list()) {
    const file = item.keys(["path", "content", "encoding", "permissions", "owner"]);
    const path = readPath(file.path.required());
    const mode = file.permissions.matching(/^0?[0-7]{3,4}$/, "an octal mode, such as 0644");
    const owner = file.owner.matching(/^\w[\w.-]*(:\w[\w.-]*)?$/, "USER or USER:GROUP");
    const content = decode(file.content, file.encoding.oneOf(ENCODINGS) ?? "", room);
    room -= content?.length ?? room;
    if (path === undefined || content === undefined) continue;
    if (files.has(path)) file.path.warn("is given twice; the last entry applies");
    files.set(path, { path, content, owner, mode: Number.parseInt(mode ?? "644", 8) });
  }
  return [...files.values()];
}

function readPath(field: Field): string | undefined {
  const text = field.matching(/^\/\P{Cc}*[^/\p{Cc}]$/u, "the absolute path of a file");
  if (text === undefined) return undefined;
  const path = posix.normalize(text);
  if (!`${path}/`.startsWith("/usr/")) return path;
  return field.error("cannot be below /usr, which belongs to the system image", "use /opt or /etc");
}

function decode(field: Field, encoding: string, room: number): Buffer | undefined {
  let bytes: Buffer | undefined = Buffer.from(field.text() ?? "");
  if (field.isBinary) bytes = fromBase64(bytes);
  if (bytes !== undefined && encoding.endsWith("64")) bytes = fromBase64(bytes);
  if (bytes === undefined) return field.error("is not valid base64");
  if (!encoding.startsWith("gz")) return bytes;
  try {
    return gunzipSync(bytes, { maxOutputLength: Math.max(room, 1) });
  } catch (error) {
    if (!(error instanceof RangeError))
      return field.error(`is not valid gzip: ${messageOf(error)}`);
    if (room > 0) field.error("the files expand to more than 64 MiB");
    return undefined;
  }
}

/** Buffer.from skips invalid characters, so the result is checked by encoding it again. */
function fromBase64(bytes: Buffer): Buffer | undefined {
  const text = bytes.toString("latin1").replaceAll(/\s/g, "");
  const decoded = Buffer.from(text, "base64");
  return decoded.toString("base64") === text ? decoded : undefined;
}
