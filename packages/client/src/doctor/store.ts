import type { ClusterInfo } from "../api/cluster.js";
import type { Finding, KnownFinding } from "../api/doctor.js";
import type { Reports } from "../api/reports.js";
import { machineDown, noQuorum } from "./causes.js";
import type { FindingCode } from "./codes.js";
import { counted } from "./counted.js";

type StoreMember = ClusterInfo["store"]["members"][number];

/** The findings that follow from a lost quorum. */
const WITHOUT_QUORUM: readonly FindingCode[] = [
  "store-unreachable",
  "store-write-refused",
  "placement-stalled",
  "controller-failing",
  "task-failing",
  "check-failed",
];

const isVoter = ({ learner }: StoreMember): boolean => learner !== true;

/**
 * Returns the store members that are down, as opposed to unreachable from a single machine. A member
 * is down if no machine reaches it, or if its flotillad hangs: the port then accepts connections, but
 * the machine has lost its lease. A member that has never started has no name.
 */
export function downMembers({ store }: ClusterInfo, { reports, silent }: Reports): StoreMember[] {
  const machines = [...reports, ...silent].map(({ name }) => name);
  return store.members.filter(({ name, clientUrls }) => {
    if (name === "") return true;
    if (clientUrls.length === 0 || reports.length === 0) return false;
    const hangs = store.kind === "embedded" && !machines.includes(name);
    return (
      hangs ||
      reports.every(({ unreachable }) => clientUrls.every((url) => unreachable.includes(url)))
    );
  });
}

/**
 * Checks the store's leader and members, and the engine. A member's finding includes the
 * `machine-down` finding of its machine, if `others` has one.
 */
export function storeFindings(
  { store, engine }: ClusterInfo,
  down: readonly StoreMember[],
  others: readonly Finding[],
): Finding[] {
  const findings: KnownFinding[] = [];
  const where = "cluster";
  const voters = store.members.filter(isVoter).length;
  const spare = voters - down.filter(isVoter).length - (Math.floor(voters / 2) + 1);
  // A learner starts no election, so it continues to name a leader that is gone.
  const isLeaderLost = spare < 0 && down.some(({ name }) => name === store.leader);
  const isLeaderless = store.kind === "embedded" && (store.leader === undefined || isLeaderLost);
  if (isLeaderless) {
    findings.push({
      severity: "error",
      code: "store-no-leader",
      where,
      what: "the store has no leader, so nothing can be changed",
      hint: "bring a majority of its members back; if they are lost permanently, start one survivor with flotillad --force-new-cluster (see Continue without a quorum in the manual)",
      causedBy: down.map(({ name }) => machineDown(name)),
      explains: [{ codes: WITHOUT_QUORUM }],
    });
  }
  if (engine === undefined) {
    findings.push({
      severity: "error",
      code: "no-engine",
      where,
      what: "no engine is leading, so units are not placed",
      hint: "check that a manager runs without --engine=false and can write to the store",
      causedBy: [noQuorum()],
    });
  }
  if (voters === 2) {
    findings.push({
      severity: "warning",
      code: "store-even-voters",
      where,
      what: "the store has 2 members that vote, so it stops if either one fails",
      hint: "add a third manager, or go back to one with flotilla machine demote",
    });
  } else if (voters > 0 && voters % 2 === 0) {
    findings.push({
      severity: "warning",
      code: "store-even-voters",
      where,
      what: `the store has ${voters} members that vote, which tolerate no more failures than ${voters - 1}`,
      hint: "run 3 or 5 managers",
    });
  }
  const members = down.map(({ name }) => {
    const machine = others.find(({ code, where }) => code === "machine-down" && where === name);
    return downMember(name, { spare, isLeaderless, machine });
  });
  return [...findings, ...members];
}

interface Outage {
  /** The number of further voters that may fail. It is negative without a quorum. */
  readonly spare: number;
  readonly isLeaderless: boolean;
  readonly machine: Finding | undefined;
}

function downMember(name: string, { spare, isLeaderless, machine }: Outage): Finding {
  const margin =
    spare < 0
      ? "the store has lost its quorum"
      : spare === 0
        ? "one more failure stops the store"
        : `the store tolerates ${counted(spare, "more failure")}`;
  if (name === "") {
    return {
      severity: "warning",
      code: "store-member-not-started",
      where: "cluster",
      what: `a store member has not started yet; ${margin}`,
      hint: "find its address with flotilla member list, then start flotillad there or read its log",
    };
  }
  const hasStopped = isLeaderless && spare < 0;
  return {
    severity: hasStopped ? "error" : "warning",
    code: "store-member-down",
    where: name,
    what: `${machine?.what ?? "this store member does not answer"}; ${margin}`,
    hint: hasStopped
      ? "start flotillad there, or fix the network; no machine can be removed until the store has a quorum"
      : `${machine?.hint ?? `start flotillad there. If the machine is lost, run flotilla machine remove ${name}`} (with your own certificates: flotilla member remove ${name}) and add another`,
    explains: [{ codes: ["machine-unreachable"], where: name }, ...(machine?.explains ?? [])],
  };
}
