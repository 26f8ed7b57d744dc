// `npm run libraries -w @flotilla/harness`
// Backups of a library on Debian's ZFS, and on the kernel's NFS. PHOTOS=1250 makes the one on ZFS 5 GB.
import { join } from "node:path";
import { beforeAll, expect, it } from "vitest";
import { REPOSITORY } from "../../src/cluster/executables.js";
import { expectExactAndIncremental } from "../backups/library.js";
import { run } from "../run.js";
import { HOUR } from "./virtual-machine.js";

const PHOTOS = Number(process.env["PHOTOS"] ?? 100);
let output: string;

beforeAll(async () => {
  const zfs = await run("sh", [join(REPOSITORY, "scripts/build-zfs.sh")], { timeoutMs: HOUR });
  expect(zfs.code, zfs.stderr).toBe(0);

  const guest = ["bash", join(import.meta.dirname, "libraries-guest.sh"), REPOSITORY];
  const words = [...guest, zfs.stdout.trim(), `zfs=${PHOTOS}`, "nfs=100"];
  const command = words.map((word) => `'${word}'`).join(" ");
  const script = join(REPOSITORY, "scripts/in-virtual-machine.sh");
  const { stdout, stderr } = await run("env", ["GUEST_DISKS=14G 14G", "sh", script, command], {
    timeoutMs: 3 * HOUR,
  });
  output = stdout.replaceAll("\r", "");
  console.log(output, stderr);
}, 4 * HOUR);

it.each(["zfs", "nfs"])(
  "reads only the changes of a library on %s, and restores it exactly",
  (name) => {
    expectExactAndIncremental(output.split(/^== /m).find((part) => part.startsWith(name)) ?? "");
  },
);
