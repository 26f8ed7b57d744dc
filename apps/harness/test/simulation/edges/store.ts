// One real store member, in memory, stands for the managers' replicated store.
import type { Process } from "../kernel/host.js";

const CALLS = [
  "range",
  "get",
  "put",
  "delete",
  "txn",
  "leaseGrant",
  "leaseKeepAlive",
  "leaseRevoke",
];

/** Returns a daemon's view of the store. Calls take a random time, and end with the daemon. */
function connection(local, daemon: Process) {
  const { clock, random } = daemon.host.kernel;
  let arrivesAt = 0;
  const answer = (work: Promise<unknown>) =>
    new Promise((resolve) => {
      const arrive = () => daemon.after(random.next() * 2, () => resolve(work));
      const deliver = () => daemon.host.storeResumes?.then(arrive) ?? arrive();
      work.then(deliver, deliver);
    });

  /** A member proposes its callers' writes in their order. One that was sent outlives its sender. */
  async function call(name: string, args: unknown[]) {
    if (daemon.host.storeResumes) await daemon.host.storeResumes;
    arrivesAt = Math.max(arrivesAt, clock.now + random.next() * 3);
    await clock.sleep(arrivesAt - clock.now);
    return local[name](...args);
  }

  function watch(...args) {
    const batches = local.watch(...args)[Symbol.asyncIterator]();
    const stop = () => batches.return();
    daemon.once("end", stop);
    return {
      next: () => answer(batches.next()),
      return() {
        daemon.off("end", stop);
        return stop();
      },
    };
  }

  return {
    ...Object.fromEntries(CALLS.map((name) => [name, (...args) => answer(call(name, args))])),
    watch: (...args) => ({ [Symbol.asyncIterator]: () => watch(...args) }),
  };
}

/** The first machine that has the store counts as its leader. */
function leads({ host }: Process): boolean {
  return host === host.kernel.hosts.find((one) => one.node && !one.storeResumes);
}

/** Replaces `store/open-store.ts`. `names` are the machines, which all count as members. */
export function storeEdge(member, daemon: Process, names: readonly string[]) {
  const members = names.map((name, index) => ({
    id: BigInt(index + 1),
    name,
    learner: false,
    peerUrls: [],
    clientUrls: [],
  }));
  const store = {
    keyValue: connection(member.local, daemon),
    members: { list: async () => members, memberList: async () => ({ members }) },
    client: {
      endpoints: ["simulated"],
      leaseTimeToLive: (...args) => member.leaseTimeToLive(...args),
      maintenance: {
        saveSnapshot: async (_, file) => void daemon.host.disk.write(file, "the store"),
        alarms: async () => [],
      },
    },
    isWorker: false,
    isForeign: false,
    requestBytes: 4 * 2 ** 20,
    describe: () => ({
      kind: "embedded",
      leader: names[0],
      endpoints: [],
      members: names.map((name) => ({ name, clientUrls: [] })),
    }),
    leaseSilentMs: (lease) => (leads(daemon) ? member.leaseSilentMs(lease) : undefined),
    follows: async () => {},
    whySilent: () => undefined,
    failed: new Promise(() => {}),
    close: async () => {},
  };
  return { openStore: async ({ signal }) => ({ store, signal }) };
}
