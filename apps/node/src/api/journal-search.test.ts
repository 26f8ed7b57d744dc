import { createClient } from "@flotilla/client";
import { Connection } from "@flotilla/client/internal";
import { beforeEach, expect, it } from "vitest";
import { serve } from "../../test/support/serve.js";
import { NodeError } from "../errors.js";
import { machineRoutes } from "./machine-routes.js";
import { Router } from "./router.js";

const UNIT = "media-player@1.service";

/** Each machine's journal. `dead` does not answer. */
let journals: Record<string, { timestamp: number; message: string }[]>;
/** The journals that removed units have left, by machine and unit. */
let unloaded: Record<string, typeof journals>;
/** The unit's machines, and those that it has left. */
let current: string[];
let earlier: string[];

beforeEach(() => {
  journals = {};
  unloaded = {};
  [current, earlier] = [["here"], []];
});

const noise = (length) =>
  Array.from({ length }, (_, i) => ({ timestamp: i, message: `scanned file ${i}` }));

async function openPeer(machine, { route, signal }) {
  const path = route.split(" ")[1];
  if (machine === "dead") throw new NodeError("machine-unreachable", "no answer");
  const connection = new Connection({ endpoints: [(await startNode(machine)).url] });
  return connection.open({ method: "GET", path, signal });
}

function startNode(machineId) {
  const router = new Router();
  const names = ["here", "there", "other", "dead"];
  const departures = { modRevision: 2, value: { from: earlier.map((machine) => ({ machine })) } };
  machineRoutes(router, {
    view: {
      units: new Map([[UNIT, { createRevision: 1 }]]),
      machines: new Map(names.map((name) => [name, { value: { name: `${name}-name` } }])),
      records: { departure: new Map([[UNIT, departures]]) },
    },
    reader: { machinesOf: () => current },
    peers: { open: openPeer },
    supervisor: {
      unloadedJournals: async () => Object.keys(unloaded[machineId] ?? {}),
      async *journalBatches(unit, { sinceMs = 0 }) {
        const all = unloaded[machineId]?.[unit] ?? journals[machineId];
        const entries = all.filter(({ timestamp }) => timestamp >= sinceMs);
        for (let i = 0; i < entries.length; i += 100) yield entries.slice(i, i + 100);
      },
    },
    machineId,
  });
  return serve(router);
}

async function search(query, unit = UNIT) {
  const client = createClient({ endpoints: [(await startNode("here")).url] });
  const lines = await client.searchJournal(unit, query);
  return lines.map(({ machine, message }) => `${machine}: ${message}`);
}

it.each(["here", "there"])("finds one line among many on the machine %s", async (machine) => {
  current = [machine];
  journals[machine] = noise(3_000).with(7, { timestamp: 7, message: "ERROR cannot open" });
  expect(await search({ text: "error" })).toEqual([`${machine}: ERROR cannot open`]);
  expect(await search({ text: "error", since: 8 })).toEqual([]);
});

it("takes the text literally, and ignores colour codes", async () => {
  const messages = ["\u001b[31mFatal\u001b[0m: a.b (1)", "fatal: axb 1"];
  journals.here = messages.map((message) => ({ timestamp: 1, message }));
  expect(await search({ text: "fatal: a.b (" })).toEqual([`here: ${messages[0]}`]);
  expect(await search({ text: "31m" })).toEqual([]);
});

it("looks for the end of no other escape sequence, which takes quadratic time", async () => {
  const message = "\u001b]0;title\u0007ready";
  journals.here = [{ timestamp: 1, message }];
  expect(await search({ text: "title" })).toEqual([`here: ${message}`]);
});

it("finds a crash by the words in which Compose's logs show it", async () => {
  const message = "Main process exited, code=exited, status=3/NOTIMPLEMENTED";
  journals.here = ["supervisor", "stdout"].map((source) => ({ timestamp: 1, source, message }));
  expect(await search({ text: "exited with code 3" })).toEqual([`here: ${message}`]);
});

it("returns the newest matches of all machines, and names one that is not searched", async () => {
  [current, earlier] = [["here"], ["other", "there", "dead"]];
  journals = { here: noise(1_001), other: noise(1_002), there: noise(1_003) };
  const found = await search({ text: "file", matches: 3 });
  expect(found.slice(0, 2).sort()).toEqual([
    "other: scanned file 1001",
    "there: scanned file 1001",
  ]);
  expect(found.slice(2)).toEqual([
    "there: scanned file 1002",
    "dead: The log on dead-name was not searched: no answer",
  ]);
});

it("searches and reads the journals that a template's removed instances have left", async () => {
  const at = (timestamp) => [{ timestamp, message: `error ${timestamp}` }];
  journals.here = at(9);
  unloaded = {
    here: { "media-player@2.service": at(3), "media-player@3.service": at(1) },
    there: { "media-player@4.service": at(2), "media-player-db@1.service": at(4) },
  };
  const template = "media-player@.service";
  expect(await search({ text: "error", removed: true }, template)).toEqual([
    "here: error 1",
    "there: error 2",
    "here: error 3",
    "dead: The log on dead-name was not searched: no answer",
  ]);

  const client = createClient({ endpoints: [(await startNode("here")).url] });
  const lines = await Array.fromAsync(client.journal(template, { removed: true }));
  expect(lines.map(({ message }) => message)).toEqual(["error 1", "error 2", "error 3"]);
});

it("finds nothing in a unit that has never had a machine", async () => {
  current = [];
  expect(await search({ text: "a" })).toEqual([]);
});

it.each([
  [{ text: "" }, UNIT, "bad-request"],
  [{ text: "a".repeat(1_001) }, UNIT, "bad-request"],
  [{ text: "a", matches: 0 }, UNIT, "bad-request"],
  [{ text: "a", matches: 1_001 }, UNIT, "bad-request"],
  [{ text: "a", removed: true }, UNIT, "bad-request"],
  [{ text: "a" }, "other.service", "unknown-unit"],
])("refuses a bad search (%#)", async (query, unit, code) => {
  await expect(search(query, unit)).rejects.toMatchObject({ code });
});
