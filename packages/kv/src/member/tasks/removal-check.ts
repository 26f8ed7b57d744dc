import type { TlsOptions } from "@flotilla/raft/node";
import type { Backend } from "../../server/backend.js";
import { memberInfo } from "../../server/member-record.js";
import { fetchRemoteMembers } from "../remote-members.js";
import type { BackgroundTask } from "./background-task.js";

/** Interval between checks, in election timeouts. */
const ELECTIONS = 5;

/**
 * Detects a removal that happened while this member was down. No leader contacts a removed member,
 * and its elections are ignored. A member without a leader therefore asks the others whether it is
 * still in the cluster.
 */
export class RemovalCheck implements BackgroundTask {
  /** Resolves when the cluster has removed this member. */
  readonly removed: Promise<void>;
  readonly #backend: Backend;
  readonly #tls: (() => TlsOptions) | null;
  readonly #timer: NodeJS.Timeout;
  #isChecking = false;

  constructor(backend: Backend, tls: (() => TlsOptions) | null) {
    this.#backend = backend;
    this.#tls = tls;
    const { promise, resolve: found } = Promise.withResolvers<void>();
    this.removed = promise;
    this.#timer = setInterval(async () => {
      if (this.#isChecking || backend.leadership.leader !== 0) return;
      this.#isChecking = true;
      if (await this.#isRemoved()) found();
      this.#isChecking = false;
    }, ELECTIONS * backend.electionMs);
    this.#timer.unref();
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  /**
   * The query is linearizable, so only a member with a leader answers, and one answer is enough.
   */
  async #isRemoved(): Promise<boolean> {
    const { clusterId, memberId, log } = this.#backend;
    const members = log.members().map(memberInfo);
    const urls = members.flatMap(({ id, peerUrls }) => (id === memberId ? [] : peerUrls));
    const answers = await Promise.allSettled(
      urls.map((url) => fetchRemoteMembers(url, this.#tls?.() ?? null, { linearizable: true })),
    );
    return answers.some((answer) => {
      if (answer.status === "rejected" || answer.value.clusterId !== clusterId) return false;
      return !answer.value.members.some(({ id }) => id === memberId);
    });
  }
}
