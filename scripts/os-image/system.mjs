// Builds the files of a release from Debian's packages and Flotilla's archive.
import { createHash } from "node:crypto";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { copyFile, mkdir, rename, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { output, run } from "./programs.mjs";

const HERE = import.meta.dirname;
const SUITE = "trixie";
/** Its Caddy keeps WebSockets open when a route changes. */
const BACKPORTS = `${SUITE}-backports`;

/** The image also has the packages that every machine needs. */
const PACKAGES = [
  // Boot. The cloud kernel has no AHCI driver, so it would not find a config drive on a SATA CD-ROM.
  ...["linux-image-amd64", "initramfs-tools", "systemd-boot-efi", "systemd-repart", "dosfstools"],
  // Machines that were installed from an older image have an ext4 data partition.
  "e2fsprogs",
  ...["systemd", "systemd-sysv", "systemd-resolved", "systemd-timesyncd", "udev", "dbus", "kmod"],
  ...["libstdc++6", "ca-certificates", "netbase", "zstd", "xz-utils", "bzip2"],
  // Administration
  ...["openssh-server", "sudo", "libnss-myhostname", "libnss-systemd", "procps", "curl", "less"],
  "login",
];

/** A kernel failure reboots the machine, so that the boot loader can fall back. SSH listens only on TCP. */
const KERNEL_OPTIONS =
  "root=PARTLABEL=flotilla-data rw panic=5 oops=panic fsck.repair=yes console=tty0 console=ttyS0,115200 loglevel=4 systemd.ssh_auto=no";

/** Returns the apt sources for Debian 13 on the mirrors that this machine uses for its own Debian. */
export async function hostSources() {
  const format = ["--format", "$(ORIGIN) $(REPO_URI) $(CODENAME)"];
  const targets = await output("apt-get", ["indextargets", ...format]).catch(() => "");
  const sources = new Set();
  for (const line of targets.split("\n")) {
    const [, uri, part = ""] = /^Debian (\S+) [a-z]+(-updates|-security)?$/.exec(line) ?? [];
    if (uri === undefined) continue;
    sources.add(`deb ${uri} ${SUITE}${part} main`);
    if (part === "") sources.add(`deb ${uri} ${BACKPORTS} main`);
  }
  if (sources.size > 0) return [...sources].sort();
  throw new Error(
    `this machine's apt has no Debian mirror\n  hint: run apt-get update, or give --apt-source "deb URL ${SUITE} main"`,
  );
}

/** Installs the packages into `root`. With `cache`, an earlier result of the same input is reused. */
export async function bootstrap(root, { sources, include, cache }) {
  const { hostPackageNames } = await import("../../packages/cloud/dist/host-packages/index.js");
  const hasBackports = sources.some((line) => line.includes(` ${BACKPORTS} `));
  const ofHost = hostPackageNames("apt").map((name) =>
    name === "caddy" && hasBackports ? `caddy/${BACKPORTS}` : name,
  );
  const args = [[...PACKAGES, ...ofHost, ...include].join(), ...sources];
  const install = () => run("sh", [join(HERE, "bootstrap.sh"), root, ...args]);
  if (cache === undefined) return await install();

  const hash = createHash("sha256").update(args.join("\n"));
  hash.update(readFileSync(join(HERE, "bootstrap.sh")));
  for (const file of readdirSync(join(HERE, "initramfs"), {
    recursive: true,
    withFileTypes: true,
  })) {
    if (file.isFile()) hash.update(readFileSync(join(file.parentPath, file.name)));
  }
  const cached = join(cache, `debian-${hash.digest("hex").slice(0, 16)}`);
  if (existsSync(cached)) return await run("cp", ["-a", cached, root]);
  await install();
  await mkdir(cache, { recursive: true, mode: 0o700 });
  const partial = `${cached}.${process.pid}`;
  await run("cp", ["-a", root, partial]);
  // This fails if a concurrent build was first.
  await rename(partial, cached).catch(() => rm(partial, { recursive: true }));
}

/**
 * Writes `linux`, `initrd`, `options` and `system` to `payload`, and the boot loader to `boot`.
 * `root` is left with the first content of the data partition.
 */
export async function buildSystem(root, { archive, version, payload, boot, level, kernelOptions }) {
  await mkdir(payload);
  await copyFile(join(root, "vmlinuz"), join(payload, "linux"));
  await copyFile(join(root, "initrd.img"), join(payload, "initrd"));
  await writeFile(join(payload, "options"), `${[KERNEL_OPTIONS, ...kernelOptions].join(" ")}\n`);
  await mkdir(join(boot, "EFI/BOOT"), { recursive: true });
  await copyFile(
    join(root, "usr/lib/systemd/boot/efi/systemd-bootx64.efi"),
    join(boot, "EFI/BOOT/BOOTX64.EFI"),
  );

  await run("sh", [join(HERE, "customize.sh"), root, archive, version]);
  const usr = join(root, "usr");
  const compression = ["-comp", "zstd", "-Xcompression-level", String(level)];
  await run("mksquashfs", [usr, join(payload, "system"), ...compression, "-quiet", "-no-progress"]);
  await rm(usr, { recursive: true });
  await mkdir(usr);
}
