import { mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { freePorts, waitFor } from "@flotilla/test-support";
import { type Exit, RealProcess } from "../../process/real-process.js";
import type { Violation } from "../check/violation.js";
import { DiskFaults } from "../faults/disk-faults.js";
import { CLIENTS, Network } from "../faults/network.js";
import { callGateway, type GatewayMember, statusOf } from "./gateway.js";

export interface ClusterOptions {
  readonly directory: string;
  /** Command and first arguments: a program that takes etcd's flags. */
  readonly command: readonly [string, ...string[]];
  /** True for our store, which supports disk faults and `--join-endpoints`. */
  readonly ours: boolean;
  /** The module that makes disks fail, for `node --import`. */
  readonly preload: string;
  readonly random: () => number;
  /** Called if a member exits unexpectedly. */
  readonly report: (violation: Violation) => void;
}

const NAMES = ["m1", "m2", "m3"] as const;
/** The member whose store fits into its memory. */
const IN_MEMORY = "m1";
/**
 * The log entries between snapshots, and those kept after one. Both are low, so that a lagging
 * member needs a snapshot.
 */
const SNAPSHOT_COUNT = 500;
const CATCH_UP_ENTRIES = 100;
/** The time within which a member must serve again after a fault has ended. */
const RECOVERY_MS = 60_000;
/** The number of log characters reported for a member that exited unexpectedly. */
const LAST_WORDS = 1_500;

/** One member: its process, its ports (those that others dial are the proxies'), its disk faults. */
export class RobustMember {
  readonly name: string;
  readonly directory: string;
  readonly log: string;
  readonly peerUrl: string;
  readonly listenPeerUrl: string;
  /** The client URL that goes through the fault-injecting proxy. */
  readonly clientUrl: string;
  /** The client URL that bypasses the proxy. */
  readonly directUrl: string;
  readonly disk: DiskFaults;
  readonly #options: ClusterOptions;
  #process: RealProcess | null = null;
  /** Additional flags after it has rejoined as a new member. */
  #joined: readonly string[] | null = null;
  #stopping = false;

  constructor(options: ClusterOptions, name: string, ports: readonly number[], disk: DiskFaults) {
    const [peer, peerProxy, client, clientProxy] = ports.map((port) => `http://127.0.0.1:${port}`);
    this.#options = options;
    this.name = name;
    this.directory = join(options.directory, name);
    this.log = join(options.directory, `${name}.log`);
    this.listenPeerUrl = peer as string;
    this.peerUrl = peerProxy as string;
    this.directUrl = client as string;
    this.clientUrl = clientProxy as string;
    this.disk = disk;
  }

  get process(): RealProcess {
    if (this.#process === null) throw new Error(`${this.name} was never started`);
    return this.#process;
  }

  get running(): boolean {
    return this.#process?.running === true;
  }

  start(all: readonly RobustMember[]): void {
    const { command, ours, preload } = this.#options;
    const [program, ...first] = command;
    const cluster = all.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(",");
    this.#process = new RealProcess({
      command: program,
      log: this.log,
      args: [
        ...(ours ? ["--import", preload] : []),
        ...first,
        `--name=${this.name}`,
        `--data-dir=${this.directory}`,
        `--listen-client-urls=${this.directUrl}`,
        `--advertise-client-urls=${this.clientUrl}`,
        `--listen-peer-urls=${this.listenPeerUrl}`,
        `--initial-advertise-peer-urls=${this.peerUrl}`,
        `--initial-cluster=${cluster}`,
        "--initial-cluster-token=robustness",
        `--snapshot-count=${SNAPSHOT_COUNT}`,
        ...(ours ? [`--snapshot-catchup-entries=${CATCH_UP_ENTRIES}`] : []),
        // The others leave their values in snapshot files.
        ...(ours && this.name !== IN_MEMORY ? ["--memory-bytes=1"] : []),
        ...(this.#joined ?? ["--initial-cluster-state=new"]),
      ],
      env: ours ? { FLOTILLA_DISK_FAULTS: this.disk.path } : {},
    });
    void this.#watchExit(this.#process);
  }

  /** Reports an exit that was not caused by SIGKILL, a disk fault or the end of the run. */
  async #watchExit(process: RealProcess): Promise<void> {
    const { code, signal } = await process.exited;
    if (signal === "SIGKILL" || this.disk.mayEndMember || this.#stopping) return;
    const words = process.output().slice(-LAST_WORDS);
    this.#options.report({
      guarantee: "member: goes on",
      what: `${this.name} ended by itself with ${signal ?? `status ${code}`}: ${words}`,
    });
  }

  /** Restarts as a new member with an empty disk. */
  reinitialize(all: readonly RobustMember[]): void {
    rmSync(this.directory, { recursive: true, force: true });
    const others = all.filter((other) => other !== this).map(({ clientUrl }) => clientUrl);
    const join = this.#options.ours ? [`--join-endpoints=${others.join(",")}`] : [];
    this.#joined = ["--initial-cluster-state=existing", ...join];
    this.start(all);
  }

  /** Resolves once it answers and knows a leader. */
  async serves(): Promise<void> {
    await waitFor(
      `${this.name} to serve`,
      async () => {
        if (!this.running) throw new Error(`${this.name} has ended: see ${this.log}`);
        const { leader = "0" } = await statusOf(this.directUrl);
        return leader !== "0";
      },
      { timeoutMs: RECOVERY_MS, intervalMs: 100 },
    );
  }

  async stop(): Promise<void> {
    this.#stopping = true;
    if (this.running) await this.process.stop();
    this.disk.close();
  }
}

/** Three members with fault injection for their processes, disks and network. */
export class RobustCluster implements AsyncDisposable {
  readonly members: readonly RobustMember[];
  readonly network: Network;

  private constructor(members: readonly RobustMember[], network: Network) {
    this.members = members;
    this.network = network;
  }

  static async start(options: ClusterOptions): Promise<RobustCluster> {
    mkdirSync(options.directory, { recursive: true });
    const ports = await freePorts(NAMES.length * 4);
    const members: RobustMember[] = [];
    const pids = (): Map<string, number> =>
      new Map(members.filter(({ running }) => running).map((one) => [one.name, one.process.pid]));
    const network = new Network({ random: options.random, pids });
    for (const [i, name] of NAMES.entries()) {
      const own = ports.slice(i * 4, i * 4 + 4) as [number, number, number, number];
      const disk = await DiskFaults.listen(join(options.directory, `${name}.sock`));
      const [peer, peerProxy, client, clientProxy] = own;
      await network.open({ port: peerProxy, target: peer, to: name });
      await network.open({ port: clientProxy, target: client, to: name, from: CLIENTS });
      members.push(new RobustMember(options, name, own, disk));
    }
    const cluster = new RobustCluster(members, network);
    try {
      for (const member of members) member.start(members);
      await Promise.all(members.map((member) => member.serves()));
      return cluster;
    } catch (error) {
      await cluster[Symbol.asyncDispose]();
      throw error;
    }
  }

  get endpoints(): string[] {
    return this.members.map(({ clientUrl }) => clientUrl);
  }

  /** Returns the member that reports itself as the leader, if any. */
  async leader(): Promise<RobustMember | null> {
    const statuses = await Promise.allSettled(
      this.members.map(async (member) => ({ member, status: await statusOf(member.directUrl) })),
    );
    const known = statuses.flatMap((one) => (one.status === "fulfilled" ? [one.value] : []));
    const found = known.find(({ status }) => status.leader === status.header.member_id);
    return found?.member ?? null;
  }

  /** Clears all faults, restarts or resumes the members, and waits until all serve. */
  async recover(): Promise<void> {
    this.network.heal();
    for (const member of this.members) {
      if (!member.running) member.start(this.members);
      member.process.resume();
      member.disk.set({});
    }
    await Promise.all(this.members.map((member) => member.serves()));
  }

  /** Removes a member permanently, and adds a replacement with an empty disk as a learner. */
  async replace(member: RobustMember): Promise<Exit> {
    const other = this.members.find((one) => one !== member) as RobustMember;
    const retried = <T>(what: string, work: () => Promise<T>): Promise<T> =>
      waitFor(what, work, { timeoutMs: RECOVERY_MS, intervalMs: 300 }) as Promise<T>;
    const find = async (): Promise<GatewayMember | undefined> => {
      const path = "cluster/member/list";
      const { members } = await callGateway<{ members: GatewayMember[] }>(
        other.directUrl,
        path,
        {},
      );
      return members.find(({ peerURLs = [] }) => peerURLs.includes(member.peerUrl));
    };
    const exit = await member.process.kill();
    await retried(`${member.name} to be removed`, async () => {
      const known = await find();
      if (known !== undefined) {
        await callGateway(other.directUrl, "cluster/member/remove", { ID: known.ID });
      }
      return true;
    });
    await retried(`${member.name} to be added`, async () => {
      if ((await find()) !== undefined) return true;
      const request = { peerURLs: [member.peerUrl], isLearner: true };
      await callGateway(other.directUrl, "cluster/member/add", request);
      return true;
    });
    member.reinitialize(this.members);
    await retried(`${member.name} to be promoted`, async () => {
      const known = await find();
      if (known === undefined || known.isLearner !== true) return known !== undefined;
      await callGateway(other.directUrl, "cluster/member/promote", { ID: known.ID });
      return true;
    });
    await member.serves();
    return exit;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.members.map((member) => member.stop()));
    this.network.close();
  }
}
