const MARK = /^# Recreated [\w-]+\n/;

/** Returns a stored file as the converter wrote it. */
export function withoutRecreateMark(content: string): string {
  return content.replace(MARK, "");
}
