// Bugs that stores of this kind had, as small changes to the sources each. `faults` are what they show
// under, by the suite's names; without any they show by themselves.

const HUB = "kv/src/watch/watch-hub.ts";

export const mutants = [
  {
    name: "a stale read: no leader is asked before it",
    changes: [
      {
        file: "kv/src/server/services/kv-service.ts",
        find: "await this.#backend.readBarrier(options?.signal);\n    }",
        replace: "}",
      },
    ],
    faults: "pause,partition-minority",
  },
  {
    name: "a lost watch event: one batch in many is not delivered",
    changes: [
      {
        file: HUB,
        find: "if (batch !== null) this.#deliver(watcher, batch);",
        replace: "if (batch !== null && batch.revision % 97 !== 0) this.#deliver(watcher, batch);",
      },
    ],
    faults: "none",
  },
  {
    name: "lost watch events at a resumption: it begins one too late",
    changes: [
      {
        file: HUB,
        find: "const start = asked > 0 ? asked : this.#source.revision + 1;",
        replace:
          "const start = asked > 2 ? asked + 1 : asked > 0 ? asked : this.#source.revision + 1;",
      },
    ],
    faults: "none",
  },
  {
    name: "a revision is split over two answers of a watch (etcd's promise: atomic)",
    changes: [
      {
        file: HUB,
        find: "if (batch !== null) this.#deliver(watcher, batch);",
        replace:
          "if (batch !== null) for (const event of batch.events) this.#deliver(watcher, { revision: event.kv.modRevision, events: [event] });",
      },
    ],
    faults: "none",
  },
  {
    name: "a lease is revoked by a deposed leader (etcd #12528, #15247)",
    changes: [
      {
        file: "kv/src/member/tasks/expiry.ts",
        find: "this.stop();\n    if (!leads) return;",
        replace: "if (!leads) return;",
      },
      {
        file: "kv/src/member/tasks/expiry.ts",
        find: '{ type: "lease-revoke", id, term }, { onlyAsLeader: true, term }',
        replace: '{ type: "lease-revoke", id }, {}',
      },
    ],
    faults: "move-leader",
  },
  {
    name: "a lease ends early: half of its time",
    changes: [
      {
        file: "kv/src/lease/lessor.ts",
        find: "lease.expiry = now + lease.ttl * 1000;",
        replace: "lease.expiry = now + lease.ttl * 500;",
      },
    ],
    faults: "none",
  },
  {
    name: "a lease's end leaves a key behind",
    changes: [
      {
        file: "kv/src/store/apply.ts",
        find: "for (const key of keyspace.leases.keys(id)) keyspace.remove(key);",
        replace: "for (const key of keyspace.leases.keys(id).slice(0, 1)) keyspace.remove(key);",
      },
    ],
    faults: "none",
  },
  {
    name: "a write is acknowledged before the sync (Jepsen: NATS 2.12.1, RedisRaft)",
    changes: [
      {
        file: "raft/src/node/wal/wal.ts",
        find: "if (alone && this.#quick.allowed && file.syncNow) file.syncNow();\n    else await file.sync();",
        replace: "",
      },
    ],
    faults: "power-loss-all",
  },
  {
    name: "a failed sync is passed over (fsyncgate; ATC'20)",
    changes: [
      {
        file: "raft/src/node/wal/wal.ts",
        find: "this.#poison(error, batch);\n        break;",
        replace: "this.#queue.unshift(...batch);\n        continue;",
      },
    ],
    faults: "failed-sync",
  },
  {
    name: "an entry is applied twice after a restart, in a long replay",
    changes: [
      {
        file: "kv/src/store/mvcc-store.ts",
        find: "results.push(this.#applyEntry(entry));",
        replace:
          'const isPut = ({ command }) => (command?.command ?? command)?.type === "put"; if (entries.length > 20 && entry === entries.findLast(isPut)) this.#applyEntry(entry); results.push(this.#applyEntry(entry));',
      },
    ],
    faults: "kill,kill-all",
  },
  {
    name: "a follower serves old data after a snapshot: it does not take it over",
    changes: [
      {
        file: "kv/src/store/mvcc-store.ts",
        find: "this.#use(keyspace);\n    this.#auth",
        replace: "if (this.#appliedIndex === 0) this.#use(keyspace);\n    this.#auth",
      },
    ],
    faults: "partition-minority,pause",
  },
  {
    name: "the previous value of an event is the new one",
    changes: [
      {
        file: "kv/src/store/history/history.ts",
        find: "return { type, kv, prevKv: table.pair(previous) };",
        replace: "return { type, kv, prevKv: table.pair(row) };",
      },
    ],
    faults: "none",
  },
  {
    name: "compaction eats versions that can still be read",
    changes: [
      {
        file: "kv/src/store/keyspace.ts",
        find: "return this.table.mod(log.at(this.#scrubbed)) <= this.#scrubFloor;",
        replace: "return this.table.mod(log.at(this.#scrubbed)) <= this.#scrubFloor + 300;",
      },
    ],
    faults: "none",
  },
  {
    name: "a transaction's writes are two revisions",
    changes: [
      {
        file: "kv/src/store/write.ts",
        find: "return { succeeded, responses: ops.map((op) => applyOp(keyspace, op)) };",
        replace:
          "return { succeeded, responses: ops.map((op) => { keyspace.commit(); return applyOp(keyspace, op); }) };",
      },
    ],
    faults: "none",
  },
];

/** A file's source with what a mutant changes in it. */
export function mutateFile(mutant, file, source) {
  let text = source;
  for (const change of mutant.changes) {
    if (change.file !== file) continue;
    if (text.split(change.find).length !== 2) {
      throw new Error(`${mutant.name}: ${file} does not hold once: ${change.find}`);
    }
    text = text.replace(change.find, () => change.replace);
  }
  return text;
}
