import { createInterface } from "node:readline";

/** As in Docker, the answer may come from a pipe, and none means no. */
export async function confirm(): Promise<boolean> {
  process.stderr.write("Are you sure? [y/N] ");
  const lines = createInterface({ input: process.stdin, terminal: false });
  try {
    for await (const line of lines) return /^y(es)?$/i.test(line.trim());
    return false;
  } finally {
    lines.close();
    // Only a terminal echoes the end of the answer.
    if (!process.stdin.isTTY) process.stderr.write("\n");
  }
}
