import type { IncomingMessage } from "node:http";
import { addAbortSignal, PassThrough } from "node:stream";
import { Connection, readLines } from "@flotilla/client/internal";
import { pino } from "pino";
import { beforeEach, expect, it } from "vitest";
import { serve } from "../../test/support/serve.js";
import { NodeError } from "../errors.js";
import type { ApiServer } from "./api-server.js";
import { type MachineRoutesOptions, machineRoutes } from "./machine-routes.js";
import { Router } from "./router.js";

/** The journal stream from each machine that has the unit. */
let journals: Map<string, PassThrough>;
let emitChange: () => void;
let api: ApiServer;
/** Warnings that the API logged. */
let warnings: string[];

beforeEach(async () => {
  journals = new Map(["a", "b"].map((machine) => [machine, new PassThrough()]));
  const router = new Router();
  machineRoutes(router, {
    view: {
      units: new Map([["x.service", {}]]),
      machines: journals,
      records: { departure: new Map() },
      onChange(listener: () => void) {
        emitChange = listener;
        return () => undefined;
      },
    },
    reader: { machinesOf: () => [...journals.keys()], timer: () => undefined },
    peers: {
      async open(machine: string, { signal }: { signal: AbortSignal }) {
        const body = journals.get(machine) as unknown as IncomingMessage;
        if (body.destroyed) throw new NodeError("machine-unreachable", machine);
        return addAbortSignal(signal, body);
      },
    },
    machineId: "c",
    withoutMs: 50,
  } as unknown as MachineRoutesOptions);
  warnings = [];
  api = await serve(router, {
    log: pino({ level: "warn" }, { write: (text) => void warnings.push(text) }),
  });
});

async function journal(query: string): Promise<AsyncGenerator<string>> {
  const path = `/flotilla/v1/units/x.service/journal?${query}`;
  return readLines(await new Connection({ endpoints: [api.url] }).open({ method: "GET", path }));
}

const line = (timestamp: number): string => JSON.stringify({ timestamp });

it("a followed journal ends when one of its machines disconnects, so that the client reconnects", async () => {
  const lines = await journal("follow=true");
  journals.get("a")?.write(`${line(2)}\n`);
  expect((await lines.next()).value).toBe(line(2));
  journals.get("b")?.write(`${line(1)}\n`);
  expect((await lines.next()).value).toBe(line(1));
  journals.get("a")?.destroy(new Error("read ECONNRESET"));
  expect(await lines.next()).toEqual({ done: true, value: undefined });
});

it("a followed journal ends when another machine gets the unit", async () => {
  const lines = await journal("follow=true");
  journals.set("d", new PassThrough());
  emitChange();
  expect(await lines.next()).toEqual({ done: true, value: undefined });
});

it("a followed journal ends soon if a machine is unreachable, since it may return", async () => {
  journals.get("b")?.destroy();
  journals.get("a")?.write(`${line(1)}\n`);
  const lines = await journal("follow=true");
  expect((await lines.next()).value).toBe(line(1));
  expect(await lines.next()).toEqual({ done: true, value: undefined });
});

it("writes no lines from other machines after the journal has ended", async () => {
  const lines = await journal("follow=true");
  journals.get("b")?.write(`${line(1)}\n`.repeat(1_000));
  journals.get("a")?.end();
  for await (const each of lines) expect(each).toBe(line(1));
  expect(warnings).toEqual([]);
});

it("merges past lines from several machines by time, and reports one that disconnects", async () => {
  const lines = await journal("lines=10");
  journals.get("a")?.write(`${line(1)}\n${line(4)}\n`);
  journals.get("b")?.end(`${line(2)}\n${line(3)}\n${line(5)}\n`);
  const seen: string[] = [];
  for await (const each of lines) {
    seen.push(each);
    if (seen.length === 4) journals.get("a")?.destroy(new Error("read ECONNRESET"));
  }
  const [notice = ""] = seen.splice(4, 1);
  expect(JSON.parse(notice)).toMatchObject({
    event: "gap",
    message: expect.stringMatching(/RESET/),
  });
  expect(seen).toEqual([1, 2, 3, 4, 5].map(line));
});
