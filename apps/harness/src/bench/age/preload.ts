/**
 * Loaded into flotillad and its helpers, to let weeks pass in minutes. The file that `SKIPPED_TIME_FILE`
 * names has the milliseconds to skip.
 *
 * The daemon ages images by its monotonic clock, and the image service ages the build cache by the date.
 * The daemon's date stays, because TLS would refuse certificates from the future.
 */
import { readFileSync } from "node:fs";
import { basename } from "node:path";

const POLL_MS = 500;

function advance(clock: { now(): number }): void {
  const read = (): number => Number(readFileSync(process.env["SKIPPED_TIME_FILE"] ?? "", "utf8"));
  let skippedMs = read();
  setInterval(() => {
    // The file is empty while it is being written.
    skippedMs = Math.max(skippedMs, read());
  }, POLL_MS).unref();

  const realNow = clock.now.bind(clock);
  clock.now = () => realNow() + skippedMs;
}

const program = basename(process.argv[1] ?? "", ".js");
if (program === "flotillad") advance(performance);
if (program === "image-service") advance(Date);
