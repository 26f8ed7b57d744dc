import { messageOf, sleep } from "@flotilla/internal";
import { KvError } from "@flotilla/kv";
import { MachineUnderlay } from "../../agent/underlay/machine-underlay.js";
import { openDataDirectory } from "../../config/data-directory.js";
import type { Config } from "../../config/options.js";
import { NodeError } from "../../errors.js";
import { clusterKeyPath, KeyFiles } from "../../features/secrets/index.js";
import { limited } from "../../limited.js";
import { createNode } from "../node.js";
import type { FlotillaNode, RunningNode } from "../running-node.js";
import { removeRuntimeState } from "../runtime-state.js";
import { hasMoved } from "./follow-address.js";
import { isExpulsion, MembershipMonitor, type RestartReason } from "./membership-monitor.js";
import { type EnrolledOptions, prepareStart } from "./prepare-start.js";

/** How long a failed node waits for the managers to explain the failure. */
const EXPLANATION_MS = 15_000;
/** A new manager's first request to the store can meet an election or a manager that restarts. */
const JOIN_ATTEMPTS_MAX = 10;
const JOIN_RETRY_MS = 1_000;

/**
 * The node of a machine that ran `flotillad init` or `join`. When the machine's role changes, it hands
 * its units over to a new node in the same process, so they keep running.
 */
export class EnrolledNode implements FlotillaNode {
  readonly failed: Promise<never>;
  readonly #options: EnrolledOptions;
  readonly #underlay: MachineUnderlay;
  readonly #running: Promise<void>;
  /** The node that is up. There is none during a change of role. */
  #node: RunningNode | undefined;
  #first: Pick<FlotillaNode, "machineId" | "apiUrl" | "socket" | "dns"> | undefined;
  #joinFailures = 0;
  #onUp: () => void = () => undefined;

  private constructor(options: EnrolledOptions) {
    this.#options = options;
    this.#underlay = new MachineUnderlay(options.read()["data-dir"], ({ message, hint }) =>
      options.log.error({ hint }, message),
    );
    this.#running = this.#run().finally(() => this.#underlay[Symbol.asyncDispose]());
    this.failed = this.#running.then(() => new Promise<never>(() => undefined));
    this.failed.catch(() => undefined);
  }

  /** Resolves when the node is up. Abort the signal before calling `drain` or `handOver`. */
  static async start(options: EnrolledOptions): Promise<EnrolledNode> {
    const enrolled = new EnrolledNode(options);
    const up = new Promise<void>((resolve) => {
      enrolled.#onUp = resolve;
    });
    await Promise.race([up, enrolled.#running]);
    if (enrolled.#first === undefined) options.signal.throwIfAborted();
    return enrolled;
  }

  get machineId(): string {
    return this.#first!.machineId;
  }

  get apiUrl(): string {
    return this.#first!.apiUrl;
  }

  get socket(): string {
    return this.#first!.socket;
  }

  get dns(): string | undefined {
    return this.#first!.dns;
  }

  async reload(config: Config): Promise<void> {
    await this.#node?.reload(config);
  }

  report(): void {
    this.#node?.report();
  }

  async drain(): Promise<void> {
    await this.#running.catch(() => undefined);
    await this.#node?.drain();
  }

  async handOver(): Promise<void> {
    await this.#running.catch(() => undefined);
    await this.#node?.handOver();
  }

  async #run(): Promise<void> {
    const { signal, log, enrollment, read } = this.#options;
    let reason: RestartReason | undefined;
    try {
      for (;;) {
        reason = await this.#runOnce(reason === "removed from the store");
        if (reason === undefined || signal.aborted) return;
        if (reason === "the original answers") {
          // The next start is refused, and says why.
          await this.#takeNode()?.drain();
          continue;
        }
        log.info({ reason }, "restarting the node; its units keep running");
        await this.#takeNode()?.handOver();
      }
    } catch (error) {
      if (error === signal.reason) return;
      const node = isExpulsion(error) ? this.#takeNode() : undefined;
      await node?.drain();
      if (NodeError.is(error) && error.code === "machine-removed") {
        enrollment.deleteAuthorityKey();
        await new KeyFiles(clusterKeyPath(read()["data-dir"])).deleteAll();
        enrollment.storeAccess.deleteCredentials();
        if (node === undefined) await this.#removeEarlierUnits();
        await this.#underlay.remove().catch((cause: unknown) => {
          log.warn({ reason: messageOf(cause) }, "cannot remove the tunnel between the sites");
        });
      }
      throw error;
    }
  }

  /** A machine that was removed while its daemon was down has no node that could stop its units. */
  async #removeEarlierUnits(): Promise<void> {
    const { read, log } = this.#options;
    try {
      using directory = openDataDirectory(read()["data-dir"], read()["cluster-id"]);
      await removeRuntimeState(directory);
    } catch (error) {
      log.warn({ reason: messageOf(error) }, "cannot clean up after this machine's units");
    }
  }

  /** Starts a node and returns why it has to restart, or undefined when the daemon stops. */
  async #runOnce(storeIsStale: boolean): Promise<RestartReason | undefined> {
    const { log, enrollment } = this.#options;
    const underlay = this.#underlay;
    const { config, machineId } = await prepareStart(this.#options, { storeIsStale, underlay });
    const monitor = new MembershipMonitor(this.#options, config, machineId);
    const over = new AbortController();
    const signal = AbortSignal.any([this.#options.signal, over.signal]);
    const monitoring = monitor.run(signal).finally(() => over.abort());
    monitoring.catch(() => undefined);
    try {
      const clusterIsRunning = this.#first !== undefined || Boolean(enrollment.state.joiningStore);
      const options = { config, log, signal, clusterIsRunning, apiOnLoopback: hasMoved(config) };
      const node = (await createNode({ ...options, underlay })) as RunningNode;
      this.#node = node;
      this.#first ??= { machineId, apiUrl: node.apiUrl, socket: node.socket, dns: node.dns };
      monitor.node = node;
      this.#joinFailures = 0;
      const { bootstrap, joiningStore, ...state } = enrollment.state;
      if (bootstrap || joiningStore) enrollment.saveState(state);
      this.#onUp();
      return await Promise.race([monitoring, node.failed]);
    } catch (error) {
      over.abort();
      const reason = await monitoring;
      if (reason !== undefined || this.#options.signal.aborted) return reason;
      return await this.#explain(error, monitor);
    }
  }

  /** If the store refuses the node, its role may have changed meanwhile, so ask the managers. */
  async #explain(error: unknown, monitor: MembershipMonitor): Promise<RestartReason> {
    const code = NodeError.is(error) || KvError.is(error) ? error.code : "";
    const isJoining = this.#node === undefined && this.#options.enrollment.state.joiningStore;
    if (
      isJoining &&
      KvError.is(error) &&
      code !== "stopped" &&
      ++this.#joinFailures < JOIN_ATTEMPTS_MAX
    ) {
      this.#options.log.warn({ reason: error.message }, "cannot join the store; retrying");
      await sleep(JOIN_RETRY_MS, this.#options.signal);
      return "joining the store failed";
    }
    if (!/^(wrong-cluster|member-|not-allowed|permission-denied)/.test(code)) throw error;
    const attempt = limited(this.#options.signal, EXPLANATION_MS);
    const reason = await monitor.checkIn(attempt).catch((answer: unknown) => {
      if (isExpulsion(answer)) throw answer;
    });
    if (reason === undefined) throw error;
    return reason;
  }

  #takeNode(): RunningNode | undefined {
    const node = this.#node;
    this.#node = undefined;
    return node;
  }
}
