import { randomUUID } from "node:crypto";

const MARK = /^# Recreated [\w-]+\n/;

/**
 * Gives a unit file a new hash. A container keeps its files while its unit file is unchanged, so
 * `--force-recreate` must change the file.
 */
export function withRecreateMark(content: string): string {
  return `# Recreated ${randomUUID()}\n${content}`;
}

/** Returns a stored file as the converter wrote it. */
export function withoutRecreateMark(content: string): string {
  return content.replace(MARK, "");
}
