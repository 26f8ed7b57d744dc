import { execFileSync } from "node:child_process";
import * as fs from "node:fs";
import { readFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PassThrough, Readable } from "node:stream";
import { beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { Exit } from "../errors.js";
import { TransferProgress } from "../output/transfer-progress.js";
import { writeArchive } from "./archive-files.js";
import { replaceablePath } from "./replaceable-path.js";

let root: string;
const at = (path: string) => join(root, path);
const read = (path: string) => fs.readFileSync(at(path), "utf8");
const archives = () => fs.readdirSync(at("disk/archives"));

beforeEach(() => {
  root = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), "flotilla-archive-")));
  fs.mkdirSync(at("disk/archives"), { recursive: true });
  fs.writeFileSync(at("disk/archives/data.tar"), "earlier");
  fs.symlinkSync("disk/archives", at("archives"));
  fs.symlinkSync("archives/data.tar", at("relative"));
  fs.symlinkSync(at("relative"), at("chain"));
  fs.symlinkSync("archives/../archives/data.tar", at("upwards"));
  fs.symlinkSync("archives/new.tar", at("dangling"));
  return () => fs.rmSync(root, { recursive: true });
});

async function save(file: string, response = Readable.from([Buffer.from("later")])) {
  using progress = new TransferProgress(process.stderr, { quiet: true });
  await writeArchive(response, progress, file);
}

function brokenResponse(): Readable {
  async function* chunks() {
    yield Buffer.from("the first half");
    throw new Error("connection lost");
  }
  return Readable.from(chunks());
}

describe.each(["archives/data.tar", "relative", "chain", "upwards"])("saving to %s", (name) => {
  it("replaces the archive, and no link", async () => {
    await save(at(name));
    expect(read("disk/archives/data.tar")).toBe("later");
    expect(archives()).toEqual(["data.tar"]);
  });

  it("leaves only the earlier archive after a lost connection", async () => {
    await expect(save(at(name), brokenResponse())).rejects.toThrow("connection lost");
    expect(read(name)).toBe("earlier");
    expect(archives()).toEqual(["data.tar"]);
  });

  it.each(["SIGINT", "SIGTERM"])("leaves only the earlier archive after %s", async (signal) => {
    const kill = vi.spyOn(process, "kill").mockReturnValue(true);
    onTestFinished(() => kill.mockRestore());
    const listeners = process.listeners(signal);
    const response = new PassThrough();
    response.write("the first half");
    const outcome = save(at(name), response).catch((error) => error);
    await expect.poll(archives).toHaveLength(2);

    const [handler] = process.listeners(signal).filter((one) => !listeners.includes(one));
    const handled = handler?.(signal);
    // A second signal would end the process now.
    expect(archives()).toEqual(["data.tar"]);
    await handled;

    expect(kill).toHaveBeenCalledWith(process.pid, signal);
    expect(await outcome).toBeInstanceOf(Exit);
    expect(read(name)).toBe("earlier");
  });
});

it("creates the target of a dangling link only once it is complete", async () => {
  await expect(save(at("dangling"), brokenResponse())).rejects.toThrow("connection lost");
  expect(archives()).toEqual(["data.tar"]);
  await save(at("dangling"));
  expect(read("archives/new.tar")).toBe("later");
});

it("keeps the mode and owner of a link's target", async () => {
  fs.chmodSync(at("relative"), 0o660);
  if (process.geteuid?.() === 0) fs.chownSync(at("relative"), 1234, 1235);
  const { mode, uid, gid } = fs.statSync(at("relative"));
  await save(at("relative"));
  expect(fs.statSync(at("relative"))).toMatchObject({ mode, uid, gid });
});

it("writes to a descriptor's file without replacing it", async () => {
  const descriptor = fs.openSync(at("archives/data.tar"), "r+");
  onTestFinished(() => fs.closeSync(descriptor));
  await save(`/dev/fd/${descriptor}`);
  expect(fs.readFileSync(descriptor, "utf8")).toBe("later");
});

it("writes to a FIFO behind a link", async () => {
  execFileSync("mkfifo", [at("archives/new.tar")]);
  const [received] = await Promise.all([readFile(at("dangling"), "utf8"), save(at("dangling"))]);
  expect(received).toBe("later");
});

it("names the directory that is missing", async () => {
  fs.symlinkSync("unmounted/data.tar", at("link"));
  await expect(save(at("link"))).rejects.toThrow(`'${at("unmounted")}'`);
});

it("refuses a loop of links, and a directory's name", async () => {
  fs.symlinkSync("loop", at("loop"));
  await expect(save(at("loop"))).rejects.toThrow("ELOOP");
  await expect(save(`${at("missing")}/`)).rejects.toThrow("cannot save the archive");
  expect(fs.existsSync(at("missing"))).toBe(false);
});

it.runIf(process.geteuid?.() === 0)(
  "leaves another user's link in /tmp to the kernel",
  async () => {
    fs.lchownSync(at("relative"), 1234, 1234);
    expect(await replaceablePath(at("relative"))).toBe(at("archives/data.tar"));
    fs.chmodSync(root, 0o1777);
    expect(await replaceablePath(at("relative"))).toBeUndefined();
  },
);
