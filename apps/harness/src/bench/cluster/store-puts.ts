import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "@flotilla/kv/client";
import { type Contender, KEY, withContenders } from "../contender.js";
import { h2load, type Load, putMessage, writeBody } from "../h2load.js";
import { median } from "../table.js";

type Shape = Pick<Load, "connections" | "streams" | "requests">;

const ONE_CLIENT: Shape = { connections: 1, streams: 1, requests: 2_000 };
const IN_FLIGHT: Shape = { connections: 100, streams: 10, requests: 30_000 };
const ROUNDS = 5;

/** Flotilla's figure, then etcd's. */
export type Pair = readonly [ours: number, theirs: number];

/** Puts per second, and the 99th percentile of latency with 1,000 puts in flight. */
export interface PutFigures {
  readonly afterStart: Pair;
  readonly warm: Pair;
  readonly inFlight: Pair;
  readonly p99Ms: Pair;
}

interface Sample {
  readonly perSecond: number;
  readonly p99Ms: number;
}

/** Measures durable puts of 256 bytes on both stores in turn. Warm figures are medians of five rounds. */
export async function measurePuts(members: number): Promise<PutFigures> {
  const directory = mkdtempSync(join(tmpdir(), "flotilla-bench-"));
  const body = writeBody(directory, "put", putMessage(KEY, Buffer.alloc(256, 0x78)));
  try {
    return await withContenders(directory, members, async (contenders) => {
      const rounds = async (shape: Shape, count: number): Promise<Sample[][]> => {
        const samples = contenders.map((): Sample[] => []);
        for (let round = 0; round < count; round++) {
          for (const [i, each] of contenders.entries()) {
            samples[i]!.push(await puts(each, shape, body, join(directory, "latencies")));
          }
        }
        return samples;
      };
      const first = await rounds(ONE_CLIENT, 1);
      await rounds(IN_FLIGHT, 1);
      const many = await rounds(IN_FLIGHT, ROUNDS);
      const warm = await rounds(ONE_CLIENT, ROUNDS);
      return {
        afterStart: pairOf(first, "perSecond"),
        warm: pairOf(warm, "perSecond"),
        inFlight: pairOf(many, "perSecond"),
        p99Ms: pairOf(many, "p99Ms"),
      };
    });
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

function pairOf([ours = [], theirs = []]: readonly Sample[][], field: keyof Sample): Pair {
  return [median(ours.map((each) => each[field])), median(theirs.map((each) => each[field]))];
}

async function puts(each: Contender, shape: Shape, body: string, log: string): Promise<Sample> {
  await using client = connect({ endpoints: [each.leader] });
  const before = (await client.range(KEY)).revision;
  rmSync(log, { force: true });
  const url = `${each.leader}/etcdserverpb.KV/Put`;
  const { perSecond } = await h2load({ url, ...shape, body, log });
  const stored = (await client.range(KEY)).revision - before;
  if (stored !== shape.requests) {
    throw new Error(`${each.name} stored ${stored} of ${shape.requests} puts`);
  }
  const lines = readFileSync(log, "utf8").trim().split("\n");
  const microseconds = Float64Array.from(lines, (line) => Number(line.split("\t")[2])).sort();
  return { perSecond, p99Ms: microseconds[Math.floor(lines.length * 0.99)]! / 1_000 };
}
