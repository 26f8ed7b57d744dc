import { Writable } from "node:stream";
import { CliError } from "../errors.js";

/** Reads a line from the terminal. `cancelled` is the error's message if the user gives up. */
export async function prompt(
  label: string,
  { echo, cancelled }: { readonly echo: boolean; readonly cancelled: string },
): Promise<string> {
  const { createInterface } = await import("node:readline");
  const output = echo ? process.stderr : new Writable({ write: (_, __, done) => done() });
  const lines = createInterface({ input: process.stdin, output, terminal: true });
  if (!echo) process.stderr.write(label);
  try {
    return await new Promise((resolve, reject) => {
      lines.once("close", () => reject(new CliError(cancelled, { exitCode: 130 })));
      lines.question(label, resolve);
    });
  } finally {
    lines.close();
    if (!echo) process.stderr.write("\n");
  }
}
