import type { Readable } from "node:stream";
import { bytes } from "../../output/times.js";
import type { Sides } from "../sides.js";
import { whileReporting } from "../while-reporting.js";

/** Streams an image's archive from one side to the other, with progress. */
export function sendArchive<T>(
  sides: Sides,
  name: string,
  save: () => Promise<Readable>,
  load: (archive: AsyncIterable<Uint8Array>) => Promise<T>,
): Promise<T> {
  let sent = 0;
  async function* counted(archive: Readable): AsyncGenerator<Uint8Array> {
    for await (const chunk of archive) {
      sent += chunk.length;
      yield chunk;
    }
  }

  sides.progress(`Copying image ${name}`);
  const describe = (): string => `Copying image ${name}: ${bytes(sent)} sent`;
  return whileReporting(sides, describe, async () => {
    const archive = await save();
    return load(counted(archive)).finally(() => archive.destroy());
  });
}
