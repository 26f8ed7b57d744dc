import { existsSync, readFileSync } from "node:fs";
import { release } from "node:os";
import { warnOfUnknownOptions } from "@flotilla/internal/options";
import { CHECK_CONTAINER_SUPPORT_OPTIONS } from "../known-options.js";
import { findOciRuntime } from "../oci/detect.js";
import { ownCapabilities } from "../process/protection.js";
import { findProgram } from "../programs.js";
import type { ContainerSupport } from "../runtime.js";
import { canMountMappedOverlay } from "./mapped-overlay.js";

const FEDORA_INIT = "/usr/libexec/catatonit/catatonit";

/**
 * Checks whether this machine can run containers from images. It reads a few files and the runtime's
 * version. `oci` is as in `RuntimeOptions`.
 *
 * @example
 * ```ts
 * const { available, missing } = await checkContainerSupport();
 * if (!available) console.error(`containers need: ${missing.join("; ")}`);
 * ```
 */
export async function checkContainerSupport(
  options: { readonly oci?: string } = {},
): Promise<ContainerSupport> {
  warnOfUnknownOptions("checkContainerSupport", options, CHECK_CONTAINER_SUPPORT_OPTIONS);
  if (process.platform !== "linux") {
    return { available: false, missing: ["Linux"], limitations: [] };
  }
  const oci = await findOciRuntime(options.oci ?? "auto").catch(() => undefined);
  const missing = [
    !isPrivileged() && "root with CAP_SYS_ADMIN (run as root)",
    !oci && "crun or runc (apt-get install crun)",
    !findProgram("perl") && "perl (apt-get install perl-base)",
    !isKernelAtLeast(5, 10) && `Linux 5.10 or newer (this is ${release()})`,
    !hasOverlay() && "the overlay file system (modprobe overlay)",
  ].filter((entry) => entry !== false);
  const limitations = [
    !hasUserNamespaces() &&
      "no user namespaces: they need Linux 5.19 and user.max_user_namespaces > 0",
    !findInit() && "no init for containers (apt-get install catatonit)",
  ].filter((entry) => entry !== false);
  return {
    available: missing.length === 0,
    missing,
    limitations,
    ...(oci && { oci: oci.program }),
  };
}

let hasBackport: boolean | undefined;

/**
 * Whether user namespaces are enabled and overlayfs accepts ID-mapped layers. Linux 5.19 does, and
 * RHEL 9 has added that to 5.14, so the first call tries it on an older kernel with ID-mapped mounts.
 */
export function hasUserNamespaces(): boolean {
  if (!(Number(read("/proc/sys/user/max_user_namespaces")) > 0)) return false;
  if (isKernelAtLeast(5, 19)) return true;
  hasBackport ??= isKernelAtLeast(5, 12) && canMountMappedOverlay("/var/tmp");
  return hasBackport;
}

/** A statically linked init that can run in any image. */
export function findInit(): string | undefined {
  const onPath = ["catatonit", "tini-static", "docker-init"].map(findProgram).find(Boolean);
  return onPath ?? (existsSync(FEDORA_INIT) ? FEDORA_INIT : undefined);
}

function isPrivileged(): boolean {
  return process.geteuid?.() === 0 && ownCapabilities().includes("CAP_SYS_ADMIN");
}

function isKernelAtLeast(major: number, minor: number): boolean {
  const [actualMajor = 0, actualMinor = 0] = release().split(/\D/, 2).map(Number);
  return actualMajor > major || (actualMajor === major && actualMinor >= minor);
}

/** The kernel loads the module at the first mount. */
function hasOverlay(): boolean {
  return (
    /\boverlay$/m.test(read("/proc/filesystems")) ||
    existsSync(`/lib/modules/${release()}/kernel/fs/overlayfs`)
  );
}

function read(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}
