/** The names of the address variables, without the `$`. */
export type AddressName = "public_ipv4" | "private_ipv4" | "public_ipv6" | "private_ipv6";

/** The values of the address variables. */
export type Addresses = Readonly<Partial<Record<AddressName, string>>>;

/** Everything that a cloud-config asks for, validated and with addresses substituted. */
export interface Plan {
  readonly hostname: string | undefined;
  /** Whether `/etc/hosts` maps the host name to 127.0.0.1. */
  readonly manageEtcHosts: boolean;
  /** Includes `core` if there are top-level SSH keys. */
  readonly users: readonly PlannedUser[];
  readonly files: readonly PlannedFile[];
  readonly units: readonly PlannedUnit[];
  readonly update: UpdateSettings;
  /** Undefined if the machine joins no cluster. */
  readonly cluster: PlannedCluster | undefined;
}

/** An account. An existing one gets only the password, groups and keys. */
export interface PlannedUser {
  readonly name: string;
  /** A crypt(3) hash. */
  readonly passwordHash?: string | undefined;
  readonly sshKeys: readonly string[];
  readonly groups: readonly string[];
  readonly primaryGroup?: string | undefined;
  readonly gecos?: string | undefined;
  readonly home?: string | undefined;
  readonly shell?: string | undefined;
  readonly system?: boolean;
  readonly noCreateHome?: boolean;
  readonly noUserGroup?: boolean;
  readonly noLogInit?: boolean;
}

/** A file with decoded content. */
export interface PlannedFile {
  /** Absolute and normalized. */
  readonly path: string;
  readonly content: Uint8Array;
  readonly mode: number;
  /** `USER` or `USER:GROUP`, as names or numbers. */
  readonly owner?: string | undefined;
}

/** A unit of the host's systemd, or a file of systemd-networkd. */
export interface PlannedUnit {
  readonly name: string;
  readonly content: string | undefined;
  readonly dropIns: readonly { readonly name: string; readonly content: string }[];
  /** Whether the files go below `/run` in place of `/etc`. */
  readonly runtime: boolean;
  readonly enable: boolean;
  readonly mask: boolean;
  /** A verb of systemctl. */
  readonly command: string | undefined;
}

/** The `coreos.update` section. */
export interface UpdateSettings {
  readonly rebootStrategy?: "etcd-lock" | "reboot" | "off" | undefined;
  readonly group?: string | undefined;
  readonly server?: string | undefined;
}

/** How the machine finds its cluster. `options` are flags of flotillad, without the dashes. */
export type PlannedCluster = { readonly options: Readonly<Record<string, string>> } & (
  | { readonly type: "init" }
  | { readonly type: "token"; readonly token: string }
  | { readonly type: "discovery"; readonly url: string }
);

/** A problem in a cloud-config. Lines and columns start at 1. */
export interface Diagnostic {
  readonly severity: "error" | "warning";
  readonly line: number;
  readonly column: number;
  readonly message: string;
  readonly hint?: string;
}
