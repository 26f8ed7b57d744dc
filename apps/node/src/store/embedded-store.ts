import { messageOf } from "@flotilla/internal";
import { KvError, type MemberOptions, type StoreMember, startMember } from "@flotilla/kv";
import { RaftError } from "@flotilla/raft";
import type { Logger } from "pino";
import { advertised, formatAddress, parseAddress } from "../address.js";
import { libraryTasks } from "../background-task.js";
import type { Config } from "../config/options.js";
import { NodeError } from "../errors.js";
import { firstMembers } from "./first-members.js";
import { FullDisk } from "./full-disk.js";
import { hasAdaptiveTtl } from "./lease-ttl.js";
import { describeMember, type NodeStore } from "./node-store.js";
import { storeTls } from "./store-tls.js";
import { whySilent } from "./why-silent.js";

/** History that watchers can resume from: hours of a busy cluster, and a bound on memory. */
const KEEP_REVISIONS = 50_000;
/** Deleted uploads stay in the history, so a count alone would let it take gigabytes. */
const HISTORY_BYTES_MAX = 32 * 2 ** 20;
/** A start replays up to this much of the log. */
const SNAPSHOT_BYTES = 16 * 2 ** 20;

/** More than etcd's 1.5 MiB, so that about 6,000 placements fit into one transaction. */
const REQUEST_BYTES = 4 * 2 ** 20;

/** Managers wait as learners until they can make an odd number of voters. */
const LEARNERS_MAX = 8;

/** Under overload, the election timeout grows to this many milliseconds. A fixed TTL could not outlast that. */
const ELECTION_MS_MAX = 5_000;

/** A store member in this process. */
export async function openEmbeddedStore(
  config: Config,
  directory: string,
  events: Pick<MemberOptions, "authorizer" | "onPeerRefused" | "onForced">,
  log: Logger,
): Promise<NodeStore> {
  const tls = storeTls(config);
  const [clients, peers] = [schemeOf(tls.clientTls), schemeOf(tls.peerTls)];
  const first = firstMembers(config);
  const member = await start(directory, {
    ...first,
    storage: { directory },
    listenClientUrls: [`${clients}://${config["listen-client"]}`],
    ...advertiseClientUrls(config, clients),
    ...tls,
    ...events,
    onTaskOutcome: libraryTasks(log),
    forceNewCluster: config["force-new-cluster"],
    listenPeerUrls: [`${peers}://${config["listen-peer"]}`],
    initialClusterState: config.join.length > 0 ? "existing" : "new",
    joinEndpoints: config.join,
    learnersServe: true,
    enableV2: config["enable-v2"],
    maxLearners: LEARNERS_MAX,
    keepRevisions: KEEP_REVISIONS,
    historyBytesMax: HISTORY_BYTES_MAX,
    snapshotBytes: SNAPSHOT_BYTES,
    maxRequestBytes: REQUEST_BYTES,
    heartbeatMs: config["heartbeat-interval"],
    electionMs: config["election-timeout"],
    maxElectionStretch: hasAdaptiveTtl(config)
      ? Math.max(1, ELECTION_MS_MAX / config["election-timeout"])
      : 1,
  });
  const disk = new FullDisk({ member, directory, log });
  return {
    keyValue: member.local,
    members: member.cluster,
    member,
    isWorker: false,
    isForeign: false,
    requestBytes: REQUEST_BYTES,
    describe() {
      const { members: known, leader } = member.status();
      const name = known.find(({ id }) => id === leader)?.name;
      return {
        kind: "embedded",
        endpoints: member.clientUrls,
        ...(name === undefined ? {} : { leader: name }),
        members: known.map(describeMember),
      };
    },
    follows: (signal) => disk.follows(signal),
    leaseSilentMs: (lease) => member.leaseSilentMs(lease),
    whySilent: () => whySilent(member, first.advertisePeerUrls ?? member.peerUrls),
    failed: Promise.race([member.failed, member.removed.then(refuseRemoved)]),
    close: () => member.stop(),
  };
}

/** With port 0, the URL is unknown before binding, so the member advertises the bound address. */
function advertiseClientUrls(
  config: Config,
  scheme: string,
): Pick<MemberOptions, "advertiseClientUrls"> {
  const bound = parseAddress(config["listen-client"]);
  if (bound.port === 0) return {};
  const address = advertised(config["advertise-client"], bound, config["public-ip"]);
  return { advertiseClientUrls: [`${scheme}://${formatAddress(address)}`] };
}

/**
 * A removed member gets no more changes, although its heartbeats may still make the machine look
 * healthy.
 */
function refuseRemoved(): never {
  throw new NodeError("wrong-cluster", "this machine's member was removed from the store", {
    hint: "to add it again, move its data directory aside (it may hold volumes) and run flotilla member add",
  });
}

function schemeOf(tls: object | string | undefined): "http" | "https" {
  return tls === undefined ? "http" : "https";
}

async function start(directory: string, options: MemberOptions): Promise<StoreMember> {
  try {
    return await startMember(options);
  } catch (error) {
    if (!isCorrupt(error)) throw error;
    throw new NodeError("corrupt-store", `the store's data is corrupt: ${messageOf(error)}`, {
      hint:
        "nothing was changed. If the other managers have a quorum, this one can copy the store " +
        `from them: stop flotillad, rename ${directory} to ${directory}.old, and start flotillad. Otherwise restore a backup`,
      cause: error,
    });
  }
}

function isCorrupt(error: unknown): boolean {
  return (RaftError.is(error) || KvError.is(error)) && error.code === "corrupt";
}
