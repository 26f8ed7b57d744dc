import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, realpathSync, renameSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { canMount } from "@flotilla/test-support/abilities";
import { onTestFinished } from "vitest";

export const hasLoopDisks = canMount && ["/dev/loop-control", "/sbin/mkfs.ext4"].every(existsSync);

/**
 * EXT4_IOC_SHUTDOWN without a flush of the journal. On any other file system it would stop the host, so
 * the directory is opened once, and that descriptor must be on the given loop device.
 */
const SHUT_DOWN = `my ($path, $loop) = @ARGV;
open my $directory, "<", $path or die "$path: $!\\n";
-b $loop && (stat $directory)[0] == (stat $loop)[6] or die "$path is not on $loop\\n";
ioctl $directory, 0x8004587D, my $flag = pack "L", 2 or die "$!\\n";`;

const run = (command: string, ...args: string[]): string =>
  execFileSync(command, args, { encoding: "utf8" }).trim();

/** Mounts a new ext4 file system until the test ends. */
export function mountLoopDisk(mebibytes: number) {
  const parent = realpathSync(mkdtempSync(join(tmpdir(), "flotilla-loop-")));
  const [root, image, next] = ["root", "image", "next"].map((name) => join(parent, name));
  mkdirSync(root);
  run("/sbin/mkfs.ext4", "-q", "-m0", "-b4096", "-I256", image, `${mebibytes}M`);
  // Only a sync commits the journal.
  const mount = () => run("mount", "-o", "loop,noinit_itable,commit=600", image, root);
  mount();
  onTestFinished(() => {
    run("umount", "--lazy", root);
    rmSync(parent, { recursive: true });
  });

  return {
    root,
    /** Drops all writes that were not synced, and mounts the disk again. */
    losePower(): void {
      const device = run("losetup", "--noheadings", "--output=NAME", "--associated", image);
      run("perl", "-e", SHUT_DOWN, root, device);
      // Another mount namespace may keep the stopped file system, so the next boot gets a copy.
      run("cp", "--sparse=always", image, next);
      run("umount", "--lazy", root);
      renameSync(next, image);
      mount();
    },
  };
}
