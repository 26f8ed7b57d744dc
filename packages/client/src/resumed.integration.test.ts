import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, it, onTestFinished } from "vitest";
import type { JournalLine } from "./api/units.js";
import { type Client, createClient } from "./client.js";
import { Connection } from "./connection.js";
import { readLines } from "./lines.js";

type Answer = (response: ServerResponse, request: IncomingMessage) => void;

/** A node that gives these answers, one after the other, and the paths that it was asked for. */
async function node(...answers: Answer[]): Promise<{ url: string; client: Client; asked: URL[] }> {
  const asked: URL[] = [];
  const server = createServer((request, response) => {
    asked.push(new URL(request.url ?? "", "http://node"));
    answers[asked.length - 1]?.(response, request);
  }).listen(0, "127.0.0.1");
  onTestFinished(() => {
    server.closeAllConnections();
    server.close();
  });
  await once(server, "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { url, client: createClient({ endpoints: [url] }), asked };
}

const refusal =
  (status: number, code: string): Answer =>
  (response) =>
    response.writeHead(status).end(JSON.stringify({ error: { code, message: code } }));

const line = (machine: string, cursor: number, timestamp: number): Partial<JournalLine> => ({
  machine,
  cursor,
  timestamp,
});

/** Lines, after which the answer ends, or its connection breaks. */
function lines(all: readonly Partial<JournalLine>[], ends: boolean): Answer {
  return (response) => {
    const text = all.map((each) => `${JSON.stringify(each)}\n`).join("");
    response.write(text, () => void (ends ? response.end() : response.destroy()));
  };
}

it("follows a journal over broken connections and to other machines, until the unit is destroyed", async () => {
  const [first, second, third, moved] = [
    line("a", 7, 100_000),
    line("a", 8, 100_000),
    line("a", 9, 100_001),
    line("b", 1, 99_999),
  ];
  const { client, asked } = await node(
    lines([first, second], false),
    lines([first, second, third], true),
    refusal(404, "not-found"),
    refusal(502, "machine-unreachable"),
    refusal(503, "store-unavailable"),
    lines([moved], true),
    refusal(404, "unknown-unit"),
  );
  const seen: JournalLine[] = [];
  for await (const each of client.journal("web.service", { follow: true, lines: 2 })) {
    seen.push(each);
  }
  expect(seen).toEqual([first, second, third, moved]);
  expect(asked.map(({ search }) => search).slice(0, 3)).toEqual([
    "?follow=true&lines=2",
    "?follow=true&since=95000",
    "?follow=true&since=95001",
  ]);
});

it("reads on from where the machine was whose lines are missing longest, within bounds", async () => {
  const later = Date.now() + 3_600_000;
  const { client, asked } = await node(
    lines([line("a", 1, later), line("b", 1, later - 30_000)], true),
    lines([line("a", 2, later + 100_000)], true),
    refusal(404, "unknown-unit"),
  );
  for await (const _ of client.journal("web.service", { follow: true }));
  expect(
    asked.map(({ searchParams }) => Number(searchParams.get("since")) - later).slice(1),
  ).toEqual([-35_000, 35_000]);
});

it("tells at once of a unit that cannot be followed, and of a journal that breaks off", async () => {
  const unknown = await node(refusal(404, "unknown-unit"));
  const all = async (journal: AsyncIterable<JournalLine>): Promise<void> => {
    for await (const _ of journal);
  };
  await expect(all(unknown.client.journal("x", { follow: true }))).rejects.toMatchObject({
    code: "unknown-unit",
  });
  const gone = await node(lines([line("a", 1, 1)], false), refusal(404, "not-found"));
  await expect(all(gone.client.journal("x"))).rejects.toMatchObject({ code: "not-found" });
});

it("goes on with events when the node has started again", async () => {
  const event = (id: number): Answer => {
    return (response) => void response.end(`id: ${id}\ndata: {"revision":${id}}\n\n`);
  };
  const { client, asked } = await node(event(5), refusal(503, "store-unavailable"), event(6));
  const seen: number[] = [];
  for await (const { revision } of client.events()) if (seen.push(revision) === 2) break;
  expect(seen).toEqual([5, 6]);
  expect(asked.map(({ search }) => search)).toEqual(["", "?after=5", "?after=5"]);
});

it("takes a connection for broken on which nothing comes", async () => {
  const { url } = await node((response) => void response.write("a sign of life\n"));
  const response = await new Connection({ endpoints: [url] }).open({ method: "GET", path: "/" });
  const read = readLines(response, { silenceMs: 50 });
  expect(await read.next()).toEqual({ done: false, value: "a sign of life" });
  await expect(read.next()).rejects.toMatchObject({
    code: "unreachable",
    message: "the connection was lost: no answer in 0.05 s",
  });
});
