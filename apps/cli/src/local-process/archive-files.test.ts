import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PassThrough } from "node:stream";
import { expect, it, onTestFinished, vi } from "vitest";
import { Exit } from "../errors.js";
import { TransferProgress } from "../output/transfer-progress.js";
import { writeArchive } from "./archive-files.js";

it.each(["SIGINT", "SIGTERM"])("leaves only the earlier archive after %s", async (signal) => {
  const directory = mkdtempSync(join(tmpdir(), "flotilla-archive-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const file = join(directory, "data.tar");
  writeFileSync(file, "earlier");
  const kill = vi.spyOn(process, "kill").mockReturnValue(true);
  onTestFinished(() => kill.mockRestore());
  const listeners = process.listeners(signal);

  const response = new PassThrough();
  response.write("the first half");
  using progress = new TransferProgress(process.stderr, { quiet: true });
  const outcome = writeArchive(response, progress, file).catch((error) => error);
  await expect.poll(() => readdirSync(directory)).toHaveLength(2);
  const [handler] = process.listeners(signal).filter((one) => !listeners.includes(one));
  const handled = handler?.(signal);
  // A second signal would end the process now.
  expect(readdirSync(directory)).toEqual(["data.tar"]);
  await handled;

  expect(kill).toHaveBeenCalledWith(process.pid, signal);
  expect(await outcome).toBeInstanceOf(Exit);
  expect(readFileSync(file, "utf8")).toBe("earlier");
});
