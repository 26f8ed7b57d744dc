import { onTestFinished, vi } from "vitest";
import { main } from "../src/main.js";

/** Runs the CLI in this process, with its output going to a pipe or to what it takes for a terminal. */
export async function runCli(
  args: readonly string[],
  { isTTY = false } = {},
): Promise<{ text: string; code: number }> {
  let text = "";
  for (const stream of [process.stdout, process.stderr]) {
    const wasTTY = stream.isTTY;
    stream.isTTY = isTTY;
    const spy = vi.spyOn(stream, "write").mockImplementation((data, ...rest) => {
      text += Buffer.from(data).toString();
      const done: unknown = rest.at(-1);
      if (typeof done === "function") done();
      return true;
    });
    onTestFinished(() => {
      stream.isTTY = wasTTY;
      spy.mockRestore();
    });
  }
  const code = await main(args, {});
  return { text, code };
}
