import { join } from "node:path";
import type { MachineRole } from "@flotilla/client";
import { messageOf, sleep } from "@flotilla/internal";
import { parseAddress } from "../../address.js";
import type { Config } from "../../config/options.js";
import { NodeError } from "../../errors.js";
import { machineRemoved } from "../../features/membership/index.js";
import type { ManagerAddresses } from "../../pki/protocol.js";
import { isRenewalDue } from "../../pki/renewal-time.js";
import { managersOf } from "../../state/membership/member-table.js";
import { knownMembers, managerAddresses } from "../../state/membership/member-view.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import type { RunningNode } from "../running-node.js";
import { checkBindable } from "../setup/network.js";
import { adoptAccess } from "./adopt-access.js";
import { checkIn } from "./check-in.js";
import { hasBetterAddress, isAloneAtSite } from "./follow-address.js";
import { waitForOriginal } from "./original.js";
import type { EnrolledOptions } from "./prepare-start.js";
import { StoreSilence } from "./store-silence.js";
import { waitForSuccessor } from "./successor.js";

const INTERVAL_MS = 500;
/** The interval while the node is healthy. A change of the members' records ends it. */
const HEALTHY_INTERVAL_MS = 2_000;
/** How often the only machine of a cluster looks at its address. */
const ADDRESS_MS = 10_000;
const BACKOFF_MS_MAX = 5_000;

/** Why a node has to restart. */
export type RestartReason =
  | "role changed"
  | "address changed"
  | "the original answers"
  | "removed from the store"
  | "managers changed"
  | "access to etcd changed"
  | "joining the store failed";

/** Whether an error means that the cluster no longer has this machine. */
export function isExpulsion(error: unknown): boolean {
  return NodeError.is(error) && ["machine-removed", "unauthenticated"].includes(error.code);
}

/**
 * Follows a machine's membership during one run of its node: renews its certificate, saves the managers'
 * addresses, and detects promotion, demotion and removal.
 */
export class MembershipMonitor {
  /** The node, once it is up. */
  node: RunningNode | undefined;
  readonly #options: EnrolledOptions;
  readonly #config: Config;
  readonly #machineId: string;
  readonly #role: MachineRole;
  /** The managers with which the node is started. */
  readonly #managers: readonly ManagerAddresses[];
  readonly #silence = new StoreSilence(performance.now(), Math.random());
  #addressCheckedAt = performance.now();
  #problem: string | undefined;
  /** The API of the manager that has replaced this machine's store. Only its answers count. */
  #successor: string | undefined;
  /** The former API of this machine at which its original has answered. */
  #original: string | undefined;

  constructor(options: EnrolledOptions, config: Config, machineId: string) {
    this.#options = options;
    this.#config = config;
    this.#machineId = machineId;
    this.#role = options.enrollment.state.role;
    this.#managers = options.enrollment.state.managers;
  }

  /** Resolves when the node has to restart or the signal aborts. Rejects on {@link isExpulsion}. */
  async run(signal: AbortSignal): Promise<RestartReason | undefined> {
    void this.#watchForSuccessor(signal);
    void this.#watchForOriginal(signal);
    let pauseMs = INTERVAL_MS;
    while (!signal.aborted) {
      if (this.#original !== undefined) return "the original answers";
      let hasAsked = true;
      try {
        if (await this.#hasMoved()) return "address changed";
        hasAsked = await this.#needsCheckIn();
        const reason = hasAsked ? await this.checkIn(signal) : undefined;
        if (reason !== undefined) return reason;
        if (hasAsked) this.#silence.noteNoNews();
        this.#problem = undefined;
      } catch (error) {
        if (isExpulsion(error)) throw error;
        if (!signal.aborted) this.#report(error);
      }
      pauseMs = hasAsked ? Math.min(pauseMs * 1.5, BACKOFF_MS_MAX) : INTERVAL_MS;
      const healthy = !hasAsked && this.node?.isHealthy ? this.node : undefined;
      await (healthy ? untilMembersChange(healthy.view, signal) : sleep(pauseMs, signal));
    }
    return undefined;
  }

  /** Asks the managers once, saves their answer, and returns why the node has to restart, if it does. */
  async checkIn(signal: AbortSignal): Promise<RestartReason | undefined> {
    const { enrollment, log } = this.#options;
    // A repeated `flotillad join` may have saved new addresses of the managers.
    enrollment.reloadState();
    const { addresses, externalStore } = enrollment.state;
    const answer = await checkIn(enrollment, addresses, signal, this.#successor);
    if (answer.role === "manager" && this.#role === "worker" && !externalStore) {
      // A daemon that could not start as a manager would take its units down with it.
      for (const option of ["listen-peer", "listen-client"] as const) {
        await checkBindable(parseAddress(this.#config[option]), option);
      }
    }
    enrollment.accept(answer, addresses);
    if (answer.certificate !== undefined) this.#renewed();
    if (answer.role !== this.#role) {
      log.info({ role: answer.role }, "this machine has a new role");
      return "role changed";
    }
    if (answer.storeAccess !== undefined) {
      // The manager has just read from etcd. If this machine cannot, its credentials may be outdated.
      if (this.node?.isHealthy) return undefined;
      const hasChanged = await adoptAccess(answer.storeAccess, this.#options, signal);
      return hasChanged ? "access to etcd changed" : undefined;
    }
    if (this.#role === "manager") return answer.store ? undefined : "removed from the store";
    if (this.node === undefined) {
      const haveChanged = JSON.stringify(this.#managers) !== JSON.stringify(answer.managers);
      return haveChanged ? "managers changed" : undefined;
    }
    // The store members that a worker knows can all fail before it has heard of new ones.
    const isKnown = this.node.cluster().store.endpoints.includes(answer.answeredAt);
    return isKnown || this.node.isHealthy ? undefined : "managers changed";
  }

  async #hasMoved(): Promise<boolean> {
    if (this.node === undefined || performance.now() - this.#addressCheckedAt < ADDRESS_MS)
      return false;
    this.#addressCheckedAt = performance.now();
    const isAlone = isAloneAtSite(this.node.view.records.member, this.#machineId);
    return isAlone && (await hasBetterAddress(this.#config));
  }

  async #watchForOriginal(signal: AbortSignal): Promise<void> {
    const { enrollment, log } = this.#options;
    if (this.#role !== "manager") return;
    this.#original = await waitForOriginal(enrollment, this.#machineId, signal);
    if (this.#original === undefined) return;
    log.error(
      { api: this.#original },
      "this machine is a copy of one that runs; stopping its units",
    );
  }

  async #watchForSuccessor(signal: AbortSignal): Promise<void> {
    const { enrollment, log } = this.#options;
    if (this.#role !== "manager" || enrollment.state.externalStore) return;
    const store = join(this.#config["data-dir"], "store");
    const isManagerMissing = (): boolean => {
      const view = this.node?.view;
      if (view === undefined) return true;
      return managersOf(knownMembers(view)).some(([id]) => !view.machines.has(id));
    };
    this.#successor = await waitForSuccessor({ enrollment, store, isManagerMissing, signal });
    if (this.#successor === undefined) return;
    log.warn(
      { manager: this.#successor },
      "the cluster has continued without this machine's store",
    );
  }

  /** Does the local upkeep, and returns whether a check-in with the managers is needed. */
  async #needsCheckIn(): Promise<boolean> {
    const { enrollment, read } = this.#options;
    const record = this.node?.view.records.member.get(this.#machineId)?.value;
    if (record?.removed) throw machineRemoved(record);
    // The few managers never wait for a turn.
    const workers = this.#role === "worker" ? (this.node?.view.records.member.size ?? 0) : 0;
    this.#silence.observe(performance.now(), this.node?.isHealthy ?? false, workers);
    if (record !== undefined) this.#saveManagers();
    const isDue = isRenewalDue(enrollment.certificate, Date.now());
    const authority = isDue && this.#role === "manager" ? enrollment.authority : undefined;
    if (authority !== undefined) {
      await enrollment.selfIssue(authority, this.#machineId, read()["certificate-lifetime"]);
      this.#renewed();
    }
    if (this.#successor !== undefined) return true;
    if (enrollment.state.bootstrap || enrollment.otherManagers.length === 0) return false;
    return (
      (isDue && authority === undefined) ||
      (this.node !== undefined && record?.role !== this.#role) ||
      this.#silence.takeTurn(performance.now())
    );
  }

  #saveManagers(): void {
    const { enrollment } = this.#options;
    if (!this.node?.isHealthy) return;
    const managers = managerAddresses(knownMembers(this.node.view));
    const { state } = enrollment;
    if (managers.length === 0 || JSON.stringify(managers) === JSON.stringify(state.managers))
      return;
    enrollment.saveState({ ...state, managers });
  }

  #renewed(): void {
    const { enrollment, log } = this.#options;
    log.info({ expires: enrollment.certificate.validTo }, "renewed the certificate");
  }

  #report(error: unknown): void {
    const { enrollment, log } = this.#options;
    const reason = messageOf(error);
    if (reason === this.#problem) return;
    this.#problem = reason;
    const certificateExpires = enrollment.certificate.validTo;
    log.warn({ reason, certificateExpires }, "cannot check in with the managers; retrying");
  }
}

/** Resolves when a member's record changes, or after {@link HEALTHY_INTERVAL_MS}. */
async function untilMembersChange(view: ClusterView, signal: AbortSignal): Promise<void> {
  const version = view.versionOf("member");
  const ended = new AbortController();
  const end = (): void => ended.abort();
  const stopWatching = view.onChange(() => view.versionOf("member") !== version && end());
  signal.addEventListener("abort", end);
  if (!signal.aborted) await sleep(HEALTHY_INTERVAL_MS, ended.signal);
  signal.removeEventListener("abort", end);
  stopWatching();
}
