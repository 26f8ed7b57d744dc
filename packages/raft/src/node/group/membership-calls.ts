import {
  type ConfChangeSingle,
  ConfChangeTransition,
  ConfChangeType,
  type NodeId,
  RaftError,
} from "../../index.js";
import type { MemberChange, MembershipOptions } from "../options.js";
import type { Member, MemberOptions } from "../types.js";
import type { MemberRuntime } from "./member-runtime.js";
import { completeMember } from "./members.js";
import { encodeChangeContext } from "./membership.js";

/** A single change for the core, with the member's data. */
interface Step extends ConfChangeSingle {
  readonly member: Member;
}

/** Proposes membership changes and waits for them to take effect. */
export class MembershipCalls<Command, Result> {
  readonly #runtime: MemberRuntime<Command, Result>;

  constructor(runtime: MemberRuntime<Command, Result>) {
    this.#runtime = runtime;
  }

  /** Changes a member's address or context. Without a context, it keeps the present one. */
  async update(given: Omit<MemberOptions, "learner">, options: MembershipOptions): Promise<void> {
    const { context, learner } = this.#known(given.id);
    const member = { ...given, context: given.context ?? context, learner };
    await this.#propose([stepOf(ConfChangeType.UpdateNode, member)], options);
  }

  /** Applies all changes atomically. */
  async change(changes: readonly MemberChange[], options: MembershipOptions): Promise<void> {
    if (changes.length === 0) return;
    const steps = changes.map((change) => this.#stepOf(change));
    if (new Set(steps.map(({ nodeId }) => nodeId)).size < steps.length) {
      throw new RaftError("invalid-config", "each member may appear in only one change");
    }
    await this.#propose(steps, options);
    // Several changes go through a joint configuration. Wait until the group has left it.
    await this.#runtime.untilNotJoint(options.signal);
  }

  #stepOf(change: MemberChange): Step {
    switch (change.type) {
      case "add":
        return stepOf(ConfChangeType.AddNode, completeMember({ ...change.member, learner: false }));
      case "add-learner":
        return stepOf(
          ConfChangeType.AddLearnerNode,
          completeMember({ ...change.member, learner: true }),
        );
      case "promote":
        return stepOf(ConfChangeType.AddNode, { ...this.#known(change.id), learner: false });
      case "demote":
        return stepOf(ConfChangeType.AddLearnerNode, { ...this.#known(change.id), learner: true });
      case "remove":
        return stepOf(ConfChangeType.RemoveNode, this.#known(change.id));
    }
  }

  async #propose(steps: readonly Step[], options: MembershipOptions): Promise<void> {
    const { signal, asOf = Infinity } = options;
    this.#runtime.checkProposable(0);
    signal?.throwIfAborted();
    const { id, result } = this.#runtime.proposals.open<void>(0, this.#runtime.deadline(), signal);
    const members = steps.map(({ member }) => member);
    const context = encodeChangeContext({ id, members, asOf });
    const changes = steps.map(({ type, nodeId }) => ({ type, nodeId }));
    this.#runtime.queue.change(id, { transition: ConfChangeTransition.Auto, changes, context });
    this.#runtime.driver.schedule();
    await result;
  }

  #known(id: NodeId): Member {
    const member = this.#runtime.driver.membership.get(id);
    if (member) return member;
    throw new RaftError("invalid-config", `there is no member ${id}`);
  }
}

function stepOf(type: ConfChangeType, member: Member): Step {
  return { type, nodeId: member.id, member };
}
