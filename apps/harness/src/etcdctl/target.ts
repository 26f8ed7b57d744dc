import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import type { Certificates } from "../cluster/certificates.js";
import { EtcdCluster } from "../cluster/etcd-cluster.js";
import { type EtcdctlResult, RunningEtcdctl } from "./etcdctl.js";
import type { Setting } from "./settings.js";

/** The root user's credentials, for settings with auth. */
const ROOT = "root:secret";

/** etcdctl's default timeouts (2 s to connect, 5 s per command) are too short on a busy machine. */
const TIMEOUTS = ["--dial-timeout=20s", "--command-timeout=20s"];

export interface TargetOptions {
  readonly setting: Setting;
  readonly directory: string;
  /** Program and first arguments of the etcd that is tried. */
  readonly command: readonly [string, ...string[]];
  readonly flags?: readonly string[];
  readonly certificates: Certificates;
}

/** The endpoints and user of a command. */
export interface CtlTarget {
  /**
   * `user:password`, a bare name for certificate authentication, or null for anonymous. With auth,
   * the default is root.
   */
  readonly user?: string | null | undefined;
  /** All members by default. */
  readonly endpoints?: readonly string[] | undefined;
}

/** A cluster in the state that a setting asks for, and how etcdctl reaches it. */
export class EtcdctlTarget implements AsyncDisposable {
  readonly setting: Setting;
  readonly cluster: EtcdCluster;
  readonly certificates: Certificates;
  /** A folder for the files of cases. */
  readonly directory: string;
  readonly names: ReadonlyMap<string, string>;

  private constructor(options: TargetOptions, cluster: EtcdCluster) {
    this.setting = options.setting;
    this.cluster = cluster;
    this.certificates = options.certificates;
    this.directory = join(options.directory, "files");
    const address = (url: string): string => new URL(url).host;
    this.names = new Map([
      ...cluster.members.flatMap(({ name, clientUrl, peerUrl }) => [
        [address(clientUrl), `ADDRESS-${name}`] as const,
        [address(peerUrl), `PEER-${name}`] as const,
      ]),
      [options.directory, "DIRECTORY"],
    ]);
  }

  static async start(options: TargetOptions): Promise<EtcdctlTarget> {
    const { setting, certificates, command, directory, flags = [] } = options;
    const cluster = await EtcdCluster.start({
      directory: join(directory, "cluster"),
      members: setting.members,
      command,
      flags,
      ...(setting.tls ? { certificates } : {}),
    });
    const target = new EtcdctlTarget(options, cluster);
    try {
      await mkdir(target.directory);
      if (setting.auth) await target.#enableAuth();
      return target;
    } catch (error) {
      await cluster[Symbol.asyncDispose]();
      throw error;
    }
  }

  async #enableAuth(): Promise<void> {
    const setUp = [
      ["user", "add", ROOT],
      ["role", "add", "root"],
      ["user", "grant-role", "root", "root"],
      ["role", "add", "readers"],
      ["role", "grant-permission", "readers", "readwrite", "--prefix", "hers/"],
      ["role", "grant-permission", "readers", "read", "--prefix", "shared/"],
      ["user", "add", "alice:wonder"],
      ["user", "grant-role", "alice", "readers"],
      ["auth", "enable"],
    ];
    for (const args of setUp) await this.must(args, { user: null });
  }

  /** etcdctl's flags for this cluster. */
  flags(options: CtlTarget): readonly string[] {
    const { endpoints = this.cluster.endpoints } = options;
    const user = options.user === undefined && this.setting.auth ? ROOT : options.user;
    const flags = [`--endpoints=${endpoints.join(",")}`, ...TIMEOUTS];
    if (this.setting.tls) {
      const { cert, key } = this.certificates.client(user === "alice" ? "alice" : "harness");
      flags.push(`--cacert=${this.certificates.ca}`, `--cert=${cert}`, `--key=${key}`);
    }
    // A bare name is authenticated by its certificate.
    if (typeof user === "string" && user.includes(":")) flags.push(`--user=${user}`);
    return flags;
  }

  /** Runs a setup command that is not part of the comparison. Throws if it fails. */
  async must(args: readonly string[], options: CtlTarget = {}): Promise<EtcdctlResult> {
    const running = new RunningEtcdctl([...this.flags(options), ...args]);
    running.closeInput();
    const result = await running.ended;
    if (result.code !== 0) throw new Error(`etcdctl ${args.join(" ")}: ${result.stderr}`);
    return result;
  }

  async revision(): Promise<number> {
    const { stdout } = await this.must(["get", "no-such-key", "--write-out=json"]);
    const { header } = JSON.parse(stdout.toString()) as { header: { revision?: number } };
    return header.revision ?? 0;
  }

  /** Makes the first member lead, where there are several. Resolves to its ID and another's, in hex. */
  async lead(): Promise<{ readonly leader: string; readonly other: string }> {
    const { stdout } = await this.must(["member", "list"]);
    const members = stdout.toString().trim().split("\n");
    const idOf = (name: string): string =>
      members.map((line) => line.split(", ")).find((fields) => fields[2] === name)?.[0] ?? "";
    const [leader, other] = [idOf("m1"), idOf("m2")];
    if (this.setting.members === 1) return { leader, other };
    const status = await this.must(["endpoint", "status"]);
    const leads = status.stdout
      .toString()
      .split("\n")
      .find((line) => line.split(", ")[4] === "true");
    if (leads !== undefined && leads.split(", ")[1] !== leader) {
      const at = leads.split(", ")[0] ?? "";
      await this.must(["move-leader", leader], { endpoints: [at] });
    }
    return { leader, other };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.cluster[Symbol.asyncDispose]();
  }
}
