import { expect, it, onTestFinished, vi } from "vitest";
import { TransferProgress } from "./transfer-progress.js";

async function show(isTTY, events) {
  vi.useFakeTimers({ toFake: ["performance"] });
  onTestFinished(() => vi.useRealTimers());
  let text = "";
  const progress = new TransferProgress({ isTTY, columns: 80, write: (more) => (text += more) });
  for (const event of events) {
    vi.advanceTimersByTime(6_000);
    await progress.onProgress(event);
  }
  progress[Symbol.dispose]();
  return text;
}

const layer = (status, current) => ({
  type: "layer",
  digest: `sha256:${"a".repeat(64)}`,
  status,
  current,
  total: 4096,
});
const PULL = [layer("downloading", 1024), layer("downloading", 2048), layer("done", 4096)];

it("prints plain lines in a pipe", async () => {
  expect(await show(false, PULL)).toBe("  downloading 2.0K of 4.0K\n");
});

it("prints few lines in a pipe during ten minutes", async () => {
  const events = Array.from({ length: 100 }, (_, step) => layer("downloading", step));
  expect((await show(false, events)).match(/\n/g)).toHaveLength(5);
});

it("draws a bar on a terminal", async () => {
  const text = await show(true, PULL);
  expect(text).toContain("[##########----------] downloading 2.0K of 4.0K");
  expect(text.endsWith("\r\x1b[K")).toBe(true);
});

it("keeps a build's output from controlling a terminal", async () => {
  const events = [
    { type: "output", text: "\x1b[31mred\x1b[0m\t\x1b]0;title\x07\x9b2J" },
    { type: "status", text: "Step\r\x1b[2J" },
  ];
  expect(await show(true, events)).toBe("red\t\\x1b]0;title\\x07\\x9b2J\nStep\\x0d\\x1b[2J\n");
});

it("does not go back when a layer is unpacked", async () => {
  const events = [layer("downloading", 4096), layer("unpacking", 1024)];
  expect(await show(false, events)).toBe("  unpacking 4.0K of 4.0K\n");
});

/** Returns the lines that a terminal shows after this output, without the bars and the times. */
function screen(output) {
  const lines = [""];
  for (const part of output.replaceAll("\x1b[", "§").split(/(\r?§K|§A|\n)/)) {
    if (part === "\n") lines.push("");
    else if (part === "§A") lines.pop();
    else lines.push(part.endsWith("§K") ? lines.pop().slice(0, 0) : lines.pop() + part);
  }
  return lines.map((line) => line.replace(/^\[[#-]+\] (.*) \(\d+ s\)$/, "$1"));
}

it("gives each pull a named row, below the output of a build", async () => {
  vi.useFakeTimers({ toFake: ["performance"] });
  onTestFinished(() => vi.useRealTimers());
  let text = "";
  const stream = { isTTY: true, columns: 80, write: (more) => (text += more) };
  const redis = new TransferProgress(stream, { name: "redis:7" });
  using nginx = new TransferProgress(stream, { name: "nginx" });
  using build = new TransferProgress(stream);
  vi.advanceTimersByTime(1_000);

  await redis.onProgress(layer("downloading", 1024));
  expect(screen(text)).toEqual(["redis:7: downloading 1.0K of 4.0K", "nginx: waiting"]);

  await build.onProgress({ type: "output", text: "compil" });
  await nginx.onProgress(layer("downloading", 2048));
  await build.onProgress({ type: "output", text: "ing\n" });
  await redis.onProgress(layer("done", 4096));
  redis[Symbol.dispose]();
  expect(screen(text)).toEqual(["compiling", "nginx: downloading 2.0K of 4.0K"]);
});
