import { execFile } from "node:child_process";
import { readFile } from "node:fs/promises";
import { resolve } from "node:path";
import { promisify } from "node:util";
import type { Slots } from "@flotilla/update";

/** Returns the machine's OS slots if this process is the flotillad service of the OS image. */
export async function bootedSlots(dataDirectory: string): Promise<Slots | undefined> {
  // The image sets this for the service only, so that no other daemon reboots the machine.
  if (process.env["FLOTILLAD_OS_SLOTS"] !== "1") return undefined;
  const commandLine = await readFile("/proc/cmdline", "utf8");
  const [, slot] = /(?:^|\s)flotilla\.slot=(\w+)/.exec(commandLine) ?? [];
  if (slot !== "a" && slot !== "b") return undefined;
  const { OsSlots } = await import("@flotilla/update/os");
  return new OsSlots({
    slot,
    boot: "/efi",
    partitions: { a: "/dev/disk/by-partlabel/flotilla-a", b: "/dev/disk/by-partlabel/flotilla-b" },
    runtime: "/run/flotilla-os",
    scratch: resolve(dataDirectory, "os-update"),
    // systemd stops the service with SIGTERM, which drains the machine.
    reboot: async () => void (await promisify(execFile)("systemctl", ["--no-block", "reboot"])),
  });
}
