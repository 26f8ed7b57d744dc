import { execFile } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, rmSync } from "node:fs";
import { promisify } from "node:util";
import type { Boot } from "../cluster/boot.js";

const run = promisify(execFile);

/**
 * A sparse btrfs disk for one machine's volumes, of which the demo fills a few megabytes. On another file
 * system, flotillad would allocate a pool of 2 GiB for the standby volume.
 */
export class VolumeDisk {
  readonly #file: string;
  readonly #mountPoint: string;

  constructor(file: string, mountPoint: string) {
    this.#file = file;
    this.#mountPoint = mountPoint;
  }

  /** Creates no disk if this host lacks btrfs. The demo then has no standby either. */
  async create(): Promise<void> {
    if (!existsSync("/dev/loop-control")) return;
    try {
      await run("truncate", ["--size=2G", this.#file]);
      await run("mkfs.btrfs", ["--quiet", "--nodiscard", this.#file]);
    } catch {
      rmSync(this.#file, { force: true });
    }
    // mkfs.btrfs makes the kernel load its module, if it has one.
    if (!readFileSync("/proc/filesystems", "utf8").includes("btrfs")) {
      rmSync(this.#file, { force: true });
    }
  }

  /** Mounts the disk until the boot ends, which also releases its loop device. */
  async mount(boot: Boot): Promise<void> {
    if (!existsSync(this.#file)) return;
    mkdirSync(this.#mountPoint, { recursive: true, mode: 0o700 });
    const [command = "", ...enter] = boot.enter;
    await run(command, [...enter, "mount", "-o", "loop", this.#file, this.#mountPoint]);
  }
}
