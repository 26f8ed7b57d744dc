import { splitPins } from "@flotilla/client/internal";
import { withoutRecreateMark } from "@flotilla/internal/compose";

const FORMAT_LINES = /^Format=\d+$/gm;

/**
 * Returns an isolated file with the Format= of the stored one, if they differ in nothing else. The
 * converter cannot recognise an unchanged service in a copy, so a new format would restart it.
 */
export function keepFormat(content: string, stored: string | undefined): string {
  const [format] = stored?.match(FORMAT_LINES) ?? [];
  if (stored === undefined || format === undefined) return content;
  const kept = content.replace(FORMAT_LINES, format);
  return settingsOf(kept) === settingsOf(stored) ? kept : content;
}

function settingsOf(content: string): string {
  return withoutRecreateMark(splitPins(content).source);
}
