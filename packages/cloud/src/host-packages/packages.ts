/** The package manager of Debian and Ubuntu, or of Fedora and RHEL. */
export type PackageManager = "apt" | "dnf";

/** A program or library that a machine uses, and its packages for each package manager. */
export interface HostPackage extends Readonly<Record<PackageManager, readonly string[]>> {
  /** The executable that shows whether it is installed, or the name of a library, which has a `test`. */
  readonly program: string;
  /** Completes "needed for …". */
  readonly purpose: string;
  /** Some distributions lack it. A machine without it gets no unit that needs it. */
  readonly isOptional?: true;
  /** A shell command that succeeds if the program is usable. By default, it must be on PATH. */
  readonly test?: string;
  /** The source for distributions that have no suitable package. */
  readonly download?: string;
}

/** The modules that the helper process and the launcher load. */
export const PERL_MODULES: readonly string[] = [
  "lib",
  "parent",
  "constant",
  "POSIX",
  "Fcntl",
  "Errno",
  "Socket",
  "Cwd",
  "File::Basename",
  "Scalar::Util",
  "IO::Handle",
];

const same = (name: string): Pick<HostPackage, PackageManager> => ({ apt: [name], dnf: [name] });

/** The one list for the manual, the SSH installer, cloud-config and the OS image. */
export const HOST_PACKAGES: readonly HostPackage[] = [
  {
    program: "perl",
    apt: ["perl-base"],
    dnf: [
      "perl-interpreter",
      "perl-lib",
      "perl-parent",
      "perl-constant",
      "perl-POSIX",
      "perl-Fcntl",
      "perl-Errno",
      "perl-Socket",
      "perl-PathTools",
      "perl-File-Basename",
      "perl-Scalar-List-Utils",
      "perl-IO",
    ],
    purpose: "every unit",
    test: `perl ${PERL_MODULES.map((name) => `-M${name}`).join(" ")} -e 1`,
  },
  { program: "tar", ...same("tar"), purpose: "updates and volume moves" },
  { program: "gzip", ...same("gzip"), purpose: "updates" },
  { program: "crun", ...same("crun"), purpose: "containers" },
  { program: "ip", apt: ["iproute2"], dnf: ["iproute"], purpose: "container networks" },
  { program: "nft", ...same("nftables"), purpose: "container networks" },
  { program: "nsenter", ...same("util-linux"), purpose: "container networks" },
  {
    program: "conntrack",
    apt: ["conntrack"],
    dnf: ["conntrack-tools"],
    purpose: "closing connections to dead containers",
  },
  { program: "wg", ...same("wireguard-tools"), purpose: "encrypted traffic between machines" },
  {
    program: "libatomic",
    apt: ["libatomic1"],
    dnf: ["libatomic"],
    purpose: "the Node in Flotilla's archive",
    test: "case $(ldconfig -p) in *libatomic.so.1*) ;; *) false ;; esac",
  },
  {
    program: "runc",
    ...same("runc"),
    purpose: "containers, if crun is too old or fails",
    isOptional: true,
  },
  {
    program: "catatonit",
    ...same("catatonit"),
    purpose: "containers with an init",
    // Fedora keeps it off PATH.
    test: "command -v catatonit || [ -x /usr/libexec/catatonit/catatonit ]",
    isOptional: true,
  },
  {
    program: "caddy",
    ...same("caddy"),
    purpose: "ingress",
    isOptional: true,
    download: "https://caddyserver.com/docs/install",
  },
  {
    program: "restic",
    ...same("restic"),
    purpose: "backups",
    isOptional: true,
    download: "https://restic.net",
  },
  { program: "git", ...same("git"), purpose: "projects that follow Git", isOptional: true },
  {
    program: "ssh",
    apt: ["openssh-client"],
    dnf: ["openssh-clients"],
    purpose: "Git repositories over SSH",
    isOptional: true,
  },
  {
    program: "wireguard-go",
    apt: ["wireguard-go"],
    // The kernels of Fedora and RHEL have WireGuard.
    dnf: [],
    purpose: "encrypted traffic between machines, if the kernel has no WireGuard",
    test: "command -v wireguard-go || [ -d /sys/module/wireguard ] || modprobe -n -q wireguard",
    isOptional: true,
    download: "https://www.wireguard.com/install/",
  },
  {
    program: "btrfs",
    ...same("btrfs-progs"),
    purpose: "volume snapshots and standbys",
    isOptional: true,
  },
  {
    program: "arping",
    apt: ["iputils-arping"],
    dnf: ["iputils"],
    purpose: "floating addresses",
    // Debian's package `arping` is another program, which announces nothing.
    test: "case $(arping -V 2>&1) in *iputils* | *BusyBox*) ;; *) false ;; esac",
    isOptional: true,
  },
  // Shares go straight to mount(2), so the kernel only has to load its modules.
  { program: "modprobe", ...same("kmod"), purpose: "NFS and CIFS volumes", isOptional: true },
];

/** Returns the names of packages, by default of all. */
export function hostPackageNames(
  manager: PackageManager,
  packages: readonly HostPackage[] = HOST_PACKAGES,
): string[] {
  return packages.flatMap((each) => each[manager]);
}

/** Returns the command with which a user installs packages. */
export function installCommand(manager: PackageManager, packages: readonly HostPackage[]): string {
  const names = hostPackageNames(manager, packages).join(" ");
  return `${manager === "apt" ? "apt-get" : "dnf"} install ${names}`;
}
