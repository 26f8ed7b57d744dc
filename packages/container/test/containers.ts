import { execFileSync, spawnSync } from "node:child_process";
import { chmod, copyFile, mkdir, mkdtemp, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { canCreateCgroups, canMount } from "@flotilla/test-support/abilities";
import { findOciRuntime } from "../src/oci/detect.js";
import { exists, temporaryDirectory } from "./support.js";

const BUSYBOX = "/bin/busybox";
const hasBusybox = await exists(BUSYBOX);

/** Each container runtime that is installed, with and without cgroups; empty where no container can be made. */
export const CONTAINER_CASES: { oci: string; cgroups: "auto" | "none" }[] = [];
for (const oci of process.env["OCI_RUNTIMES"]?.split(",") ?? ["crun", "runc"]) {
  const found = await findOciRuntime(oci).catch(() => undefined);
  if (canMount && canCreateCgroups && hasBusybox && found !== undefined) {
    CONTAINER_CASES.push({ oci, cgroups: "auto" }, { oci, cgroups: "none" });
  } else
    console.warn(`skipped: needs root, cgroups, and the Debian packages ${oci} and busybox-static`);
}

/** A root file system of nothing but busybox and two users. */
export async function busyboxRoot(): Promise<string> {
  const root = await temporaryDirectory();
  await mkdir(join(root, "bin"));
  await mkdir(join(root, "etc"));
  await mkdir(join(root, "data"));
  await copyFile(BUSYBOX, join(root, "bin/busybox"));
  for (const name of [
    "sh",
    "cat",
    "id",
    "sleep",
    "true",
    "ls",
    "env",
    "hostname",
    "mount",
    "dd",
    "readlink",
    "stty",
    "touch",
    "mkdir",
  ]) {
    await symlink("busybox", join(root, "bin", name));
  }
  await writeFile(join(root, "etc/passwd"), "root:x:0:0::/:/bin/sh\nweb:x:1234:1235::/:/bin/sh\n");
  await writeFile(join(root, "etc/group"), "root:x:0:\nweb:x:1235:\nextra:x:1240:web\n");
  // Others than root use it, too, whatever the umask is here.
  execFileSync("chmod", ["-R", "a+rX", root]);
  return root;
}

/** Writes an i386 program that exits with code 32: ELF header, program header, code. */
export async function write32BitProgram(path: string): Promise<void> {
  const digits = `7f454c46 01010100 00000000 00000000 02000300 01000000 54800408 34000000 00000000
    00000000 34002000 01000000 00000000 01000000 00000000 00800408 00800408 60000000 60000000
    05000000 00100000 b801000000 bb20000000 cd80`;
  await writeFile(path, Buffer.from(digits.replace(/\s/g, ""), "hex"));
  await chmod(path, 0o755);
}

/** Whether this kernel runs i386 programs. */
export const runs32Bit: boolean = await (async () => {
  if (process.arch !== "x64") return false;
  const directory = await mkdtemp(join(tmpdir(), "flotilla-i386-"));
  await write32BitProgram(join(directory, "program"));
  const { status } = spawnSync(join(directory, "program"));
  await rm(directory, { recursive: true });
  return status === 32;
})();
