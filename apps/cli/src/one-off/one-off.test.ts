import { mkdir, mkdtemp, readdir, readFile, rm, utimes, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import type { RunProgress } from "@flotilla/client";
import { packPath } from "@flotilla/image/build/context";
import { unpackPath } from "@flotilla/image/internal/build-context";
import { afterEach, beforeEach, expect, it } from "vitest";
import { contextOf } from "../../test/context.js";
import { runOneOff } from "./one-off.js";
import { parseRunMount, planMounts } from "./run-mounts.js";

let directory = "";
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), "one-off-"));
});
afterEach(() => rm(directory, { recursive: true }));

async function write(path: string, text: string): Promise<void> {
  const file = join(directory, path);
  await mkdir(dirname(file), { recursive: true });
  await writeFile(file, text);
  await utimes(file, 1_000, 1_000);
}

const read = (path: string): Promise<string> => readFile(join(directory, path), "utf8");

/** Runs `--rm -v ./local:/app` with a volume at /app/data. The directory `root` is the container's. */
async function runWithCopy(command: (signal: AbortSignal) => Promise<void>): Promise<void> {
  const root = join(directory, "root");
  const run = async (
    _: unknown,
    { signal, onProgress }: { signal: AbortSignal; onProgress(event: RunProgress): Promise<void> },
  ) => {
    await onProgress({ type: "created", unit: "run.service" });
    await onProgress({ type: "attached", machine: "m" });
    await command(signal);
    return { exitCode: 0 };
  };
  const { context } = contextOf({
    images: { run },
    containers: {
      copyTo: (_: string, archive: AsyncIterable<Buffer>) => unpackPath(archive, root),
      copyFrom: async (_: string, { path }: { path: string }) => packPath(join(root, path)),
    },
    volumes: { list: async () => [] },
    put: async () => {},
    states: async () => [],
    destroy: () => rm(join(root, "app/result"), { force: true }),
  });
  const mounts = [parseRunMount(`${directory}/local:/app`, directory)];
  const placement = { own: undefined, required: undefined, targets: ["/app/data"] };
  const { copies } = await planMounts(context as never, mounts, placement);
  await runOneOff(context as never, { image: "localhost/app", remove: true }, { copies });
}

it("copies nothing to or from a volume below the copied directory", async () => {
  await write("local/main", "code");
  await write("local/data/db", "local");
  await write("root/app/data/db", "production");
  await runWithCopy(async () => {
    await write("root/app/data/log/today", "entry");
    await write("root/app/database", "new");
  });
  expect(await read("root/app/main")).toBe("code");
  expect(await read("root/app/data/db")).toBe("production");
  expect(await read("local/data/db")).toBe("local");
  expect(await readdir(join(directory, "local/data"))).toEqual(["db"]);
  expect(await read("local/database")).toBe("new");
});

it("copies back what an interrupted container wrote before it removes the container", async () => {
  await write("local/main", "code");
  await mkdir(join(directory, "root"));
  const running = runWithCopy(async (signal) => {
    await write("root/app/result", "half");
    process.listeners("SIGHUP").at(-1)?.("SIGHUP");
    signal.throwIfAborted();
  });
  await expect(running).rejects.toMatchObject({ exitCode: 129 });
  expect(await read("local/result")).toBe("half");
});
