import {
  type WatchRequest as Message,
  Reader,
  readWatchResponse,
} from "@flotilla/kv-client/internal";
import { beforeEach, describe, expect, it } from "vitest";
import { bytes, DrivenStore, text } from "../../../test/store/driven-store.js";
import { MvccStore } from "../../store/mvcc-store.js";
import { WatchHub } from "../../watch/watch-hub.js";
import { WatchStream } from "./watch-stream.js";

let kv: DrivenStore;
let turns: (() => void)[];
let stream: WatchStream;
let hasRoom: boolean;
/** Responses that the client received: watch ID, revision and event values. */
let read: string[];

function runTurns(): void {
  for (let turn = turns.shift(); turn !== undefined; turn = turns.shift()) turn();
}

function watch(key: string, startRevision: number): void {
  const flags = { progressNotify: false, noPut: false, noDelete: false, prevKv: false };
  const request = { key: bytes(key), startRevision, ...flags, watchId: 0, fragment: false };
  stream.receive({ type: "create", request } satisfies Message);
}

beforeEach(() => {
  turns = [];
  const schedule = (turn: () => void) => turns.push(turn);
  kv = new DrivenStore(new MvccStore({ schedule }));
  hasRoom = true;
  read = [];
  const backend = {
    hub: new WatchHub(kv.store, { schedule, catchUpChanges: 10 }),
    guard: { enabled: false, stamp: 0, mayRead: () => true } as never,
    gate: { openWatch: () => () => {} },
    limits: { maxRequestBytes: 1e6 },
    header: (revision = kv.store.revision) => {
      return { clusterId: 1n, memberId: 1n, revision, raftTerm: 1 };
    },
  };
  stream = new WatchStream(backend, {
    write: (message) => {
      const { watchId, created, header, events } = readWatchResponse(new Reader(message));
      const values = events.map(({ kv }) => text(kv.value));
      if (!created) read.push([watchId, header.revision, ...values].join(" "));
      return hasRoom;
    },
    fail: (error) => {
      throw error;
    },
  });
});

describe("progress of a whole stream", () => {
  it("waits for a watch that fell behind while others caught up", () => {
    for (let n = 0; n < 20; n++) kv.put("old", String(n));
    watch("a", 0);
    watch("old", 21);
    stream.receive({ type: "progress" });
    hasRoom = false;
    kv.put("a", "1");
    hasRoom = true;
    kv.put("a", "2");
    runTurns();
    expect(read).toEqual(["0 22 1", "1 23 19"]);
    stream.drained();
    runTurns();
    expect(read.slice(2)).toEqual(["0 23 2", "-1 23"]);
  });

  it("waits for a watch that began since it was asked for", () => {
    for (let n = 0; n < 20; n++) kv.put("old", String(n));
    watch("a", 20);
    stream.receive({ type: "progress" });
    watch("old", 11);
    runTurns();
    expect(read).toEqual(["1 20 9 10 11 12 13 14 15 16 17 18", "1 21 19", "-1 21"]);
  });
});
