import { existsSync, mkdirSync, rmSync, symlinkSync } from "node:fs";
import { dirname, join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import type { Boot } from "../../src/cluster/boot.js";
import { run } from "../run.js";

export const hasDisks = ["/dev/loop-control", "/sbin/mkfs.ext4", "/usr/bin/perl"].every(existsSync);

/**
 * EXT4_IOC_SHUTDOWN without a flush of the journal. On any other file system it would stop the host, so
 * the directory is opened once, and that descriptor must be on the given loop device.
 */
const SHUT_DOWN = `my ($path, $loop) = @ARGV;
open my $directory, "<", $path or die "$path: $!\\n";
-b $loop && (stat $directory)[0] == (stat $loop)[6] or die "$path is not on $loop\\n";
ioctl $directory, 0x8004587D, my $flag = pack "L", 2 or die "$!\\n";`;

async function output(...command: string[]): Promise<string> {
  const { code, stdout, stderr } = await run(command[0], command.slice(1));
  if (code !== 0) throw new Error(`${command[0]} failed: ${stderr}`);
  return stdout.trim();
}

/**
 * A machine's ext4 file system on a loop device. Only the machine mounts it: a mount of the host would
 * be copied to each new mount namespace, which would then keep the device across a power loss.
 */
export class Disk {
  /** The mount point. While the machine is on, the test sees {@link data} and {@link files} in it. */
  readonly directory: string;
  readonly #image: string;
  readonly #bytes: number;
  /** The mounted file system, as the test's process reaches it. */
  #mounted: string | undefined;

  constructor(directory: string, bytes: number) {
    this.directory = directory;
    this.#image = `${directory}.img`;
    this.#bytes = bytes;
  }

  /** The data directory of flotillad. */
  get data(): string {
    return join(this.directory, "data");
  }

  /** A directory for the test's own files. */
  get files(): string {
    return join(this.directory, "files");
  }

  /** Mounts the disk in a boot. The first call formats it. */
  async mount(boot: Boot): Promise<void> {
    if (!existsSync(this.#image)) {
      mkdirSync(this.directory);
      await output(
        "/sbin/mkfs.ext4",
        "-q",
        "-m0",
        this.#image,
        `${Math.floor(this.#bytes / 1024)}k`,
      );
    }
    await output(...boot.enter, "mount", "-o", "loop,noinit_itable", this.#image, this.directory);
    const root = dirname(boot.proc);
    this.#mounted = join(root, this.directory);
    // In the machine, the mount hides these links.
    for (const path of [this.data, this.files]) {
      mkdirSync(join(root, path), { recursive: true });
      rmSync(path, { force: true });
      symlinkSync(join(root, path), path);
    }
  }

  /** Drops all writes that were not synced, and fails further ones. */
  async cutPower(): Promise<void> {
    const mounted = this.#mounted;
    this.#mounted = undefined;
    if (mounted !== undefined) await output("perl", "-e", SHUT_DOWN, mounted, await this.#device());
  }

  /** Waits until the kernel has released the loop device, after the machine's last process. */
  async released(): Promise<void> {
    await waitFor(`the release of ${this.#image}`, async () => (await this.#device()) === "");
  }

  #device(): Promise<string> {
    return output("losetup", "--noheadings", "--output=NAME", "--associated", this.#image);
  }
}
