import { execFileSync, spawnSync } from "node:child_process";
import { lstatSync, mkdtempSync, readlinkSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { canMount } from "@flotilla/test-support/abilities";
import { afterAll, describe, expect, it } from "vitest";
import { pack, packCommand, unpack } from "./archive.js";
import { digestArchive } from "./digest/digest-archive.js";

const root = mkdtempSync(join(tmpdir(), "flotilla-archive-"));
afterAll(() => rmSync(root, { recursive: true, force: true }));
const { signal } = new AbortController();
const empty = (): string => mkdtempSync(join(root, "d-"));
const sh = (cwd: string, script: string): string =>
  execFileSync("sh", ["-ec", script], { cwd, encoding: "utf8" });

const canSetAttributes =
  canMount && spawnSync("sh", ["-c", "setfattr -n user.a -v 1 ."], { cwd: root }).status === 0;
if (!canSetAttributes) console.warn("skipped: needs root, attr and extended attributes in /tmp");

/** Chunks of an odd size split headers and records. */
function digest(directory: string): Promise<string> {
  const [command, ...args] = packCommand(directory);
  const bytes = execFileSync(command, args, { maxBuffer: 1 << 26 });
  const chunks = Array.from({ length: Math.ceil(bytes.length / 777) }, (_, i) =>
    bytes.subarray(i * 777, (i + 1) * 777),
  );
  return digestArchive(Readable.from(chunks));
}

/** user::rwx, user:70:r--, group::r-x, mask::r-x, other::r-x */
const ACL =
  "0x0200000001000700ffffffff020004004600000004000500ffffffff10000500ffffffff20000500ffffffff";
const TREE = `mkdir dir; echo content > dir/file; chown 70:100000 dir/file; chmod 4750 dir/file
ln dir/file hard; ln -s /nowhere soft; mkfifo fifo; truncate -s 4M sparse; : > "$(printf 'odd\\377\\nname')"
setfattr -n user.b -v 0x00ff0a dir/file; setfattr -n user.a -v 1 dir/file
setfattr -n system.posix_acl_default -v ${ACL} dir; setfattr -n system.posix_acl_access -v ${ACL} sparse
setfattr -n security.capability -v 0x0100000200040000000000000000000000000000 dir/file
chown 70:71 .; chmod 710 .`;

describe.skipIf(!canSetAttributes)("a copy through an archive", () => {
  const original = empty();
  if (canSetAttributes) sh(original, TREE);
  async function copy(): Promise<string> {
    const target = empty();
    await unpack(pack(original, signal), target, signal);
    return target;
  }

  it("keeps owners, modes, attributes, links and holes", async () => {
    const target = await copy();
    const file = lstatSync(join(target, "dir/file"));
    expect(file).toMatchObject({ uid: 70, gid: 100_000, mode: 0o104750, nlink: 2 });
    expect(lstatSync(target)).toMatchObject({ uid: 70, gid: 71, mode: 0o40710 });
    expect(readlinkSync(join(target, "soft"))).toBe("/nowhere");
    expect(lstatSync(join(target, "sparse")).blocks).toBeLessThan(64);
    const attributes = "getfattr -d -m - -e hex dir dir/file sparse";
    expect(sh(target, attributes)).toBe(sh(original, attributes));
    expect(await digest(target)).toBe(await digest(original));
  });

  it.each([
    "printf X | dd of=sparse bs=1 seek=99999 conv=notrunc status=none; touch -r $O/sparse sparse",
    "setfattr -n user.b -v 0x00fe0a dir/file",
    "chown -h 1 soft",
    "rm hard; cp -a dir/file hard; touch -r $O .",
  ])("has another digest after %s", async (change) => {
    const target = await copy();
    sh(target, `O=${original}; ${change}`);
    expect(await digest(target)).not.toBe(await digest(original));
  });
});

it("refuses an archive that ends between two members, or is none", async () => {
  const source = empty();
  sh(source, "echo one > a; echo two > b");
  const whole = execFileSync("tar", ["-c", "--format=ustar", "a", "b"], { cwd: source });
  const extract = (bytes: Buffer) => unpack(Readable.from([bytes]), empty(), signal);
  await expect(extract(whole.subarray(0, 1_024))).rejects.toThrow(/incomplete/);
  await expect(extract(Buffer.alloc(0))).rejects.toThrow(/incomplete|not look like a tar/);
  await expect(extract(Buffer.alloc(20_480, "text"))).rejects.toThrow(/^tar: /);
  await extract(whole);
});
