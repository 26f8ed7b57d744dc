import { createHash } from "node:crypto";

/** Leaves room for a suffix in names of at most 128 characters. */
const LABEL_MAX = 40;

/** Reduces text to the characters of a name. A hash keeps different texts apart. */
export function labelOf(text: string): string {
  if (/^[A-Za-z0-9][\w.-]*$/.test(text) && text.length <= LABEL_MAX) return text;
  const readable = text.replace(/[^\w.]+/g, "-").slice(-LABEL_MAX);
  const hash = createHash("sha256").update(text).digest("hex").slice(0, 6);
  return `${readable}-${hash}`.replace(/^[_.-]+/, "");
}

/** Returns the label of the config file that holds a small read-only upload, such as `./nginx.conf`. */
export function uploadedFileLabel(path: string): string {
  return labelOf(`file.${path.replace(/^\.\//, "")}`);
}

/** Returns the label of the config file that holds one part of an upload's archive. */
export function archivePartLabel(path: string, part: number): string {
  return labelOf(`archive${part}.${path.replace(/^\.\//, "")}`);
}

/** Returns the label in the name of a generated file, which is `compose.PROJECT.LABEL.FINGERPRINT`. */
export function labelIn(storedName: string): string {
  return storedName.split(".").slice(2, -1).join(".");
}

/** Tells whether a generated file holds any version of a path's upload, or the first part of one. */
export function isUploadOf(path: string, storedName: string): boolean {
  const labels = [uploadedFileLabel(path), archivePartLabel(path, 0)];
  // A program that uses the converter need not give it a fingerprint.
  return labels.some((label) => labelIn(storedName) === label || storedName.endsWith(`.${label}`));
}
