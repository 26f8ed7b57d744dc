import type { Raft } from "../raft.js";
import { renewLease } from "../reads/reads.js";
import { broadcastHeartbeat } from "../replication/send.js";
import { NONE, Role } from "../types.js";
import { CampaignType, startElection } from "./election.js";

/** Advances the election, heartbeat and lease timers by one tick. */
export function tick(raft: Raft): void {
  if (raft.promisedTicks > 0) raft.promisedTicks--;
  if (raft.role === Role.Leader) tickLeader(raft);
  else tickElection(raft);
}

function tickElection(raft: Raft): void {
  raft.electionElapsed++;
  if (raft.electionElapsed < raft.randomizedElectionTimeout || !raft.promotable) return;
  raft.electionElapsed = 0;
  hup(raft);
}

/** Starts an election, with a pre-vote if configured, unless a lease promise is in effect. */
export function hup(raft: Raft): void {
  if (raft.promisedTicks > 0) return;
  startElection(raft, raft.config.preVote ? CampaignType.PreElection : CampaignType.Election);
}

function tickLeader(raft: Raft): void {
  raft.lease.tick();
  raft.electionElapsed++;
  if (raft.electionElapsed >= raft.config.electionTick) {
    raft.electionElapsed = 0;
    if (raft.config.checkQuorum) checkQuorum(raft);
    // Abort a transfer that took a whole election timeout, and accept proposals again.
    if (raft.role === Role.Leader) raft.leadTransferee = NONE;
  }
  tickHeartbeat(raft);
}

/** Advances only a leader's heartbeat timer. */
export function tickHeartbeat(raft: Raft): void {
  if (raft.role !== Role.Leader) return;
  raft.heartbeatElapsed++;
  if (raft.heartbeatElapsed >= raft.config.heartbeatTick) {
    raft.heartbeatElapsed = 0;
    renewLease(raft);
    broadcastHeartbeat(raft);
  }
}

/** Steps down if no quorum was active since the last check, and resets the activity flags. */
export function checkQuorum(raft: Raft): void {
  if (!raft.tracker.quorumActive()) raft.becomeFollower(raft.term, NONE);
  for (const id of raft.tracker.ids) {
    if (id !== raft.id) raft.tracker.get(id)!.recentActive = false;
  }
}
