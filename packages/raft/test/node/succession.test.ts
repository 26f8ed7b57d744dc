import { afterEach, describe, expect, it } from "vitest";
import { MessageType } from "../../src/index.js";
import {
  GrpcTransport,
  MemoryNetwork,
  type RaftGroup,
  type Transport,
  type TransportHandlers,
} from "../../src/node/index.js";
import { leaderOf, member, openGroup, until, Words } from "./helpers.js";

type Group = RaftGroup<string, number>;
const open: Group[] = [];

/** An election timeout of 20 s at least: who leads before that was not elected by one. */
const SLOW_ELECTIONS = { tickMs: 20, electionTicks: 1_000 };

afterEach(async () => {
  await Promise.all(open.splice(0).map((group) => group.close()));
});

async function three(transports: readonly Transport[], addresses: string[] = []): Promise<Group[]> {
  const members = transports.map((_, at) => member(at + 1, addresses[at]));
  const groups = await Promise.all(
    transports.map((transport, at) =>
      openGroup({ id: at + 1, transport, members, stateMachine: new Words(), ...SLOW_ELECTIONS }),
    ),
  );
  open.push(...groups);
  await until("the second leads", () => {
    if (!groups[1]!.isLeader) groups[1]!.campaign();
    return groups.every((group) => group.status().leader === 2);
  });
  return groups;
}

describe("a leader whose process ended", () => {
  it("is replaced without an election timeout", async () => {
    const network = new MemoryNetwork();
    const groups = await three([1, 2, 3].map((id) => network.transport(id)));
    await groups[1]!.close();
    const rest = [groups[0]!, groups[2]!];
    expect((await leaderOf(rest)).status()).toMatchObject({ id: 1 });
    expect(await rest[1]!.propose("on it goes")).toBe(1);
  });

  it("is replaced even if the first pre-votes are lost", async () => {
    const network = new MemoryNetwork();
    const groups = await three([1, 2, 3].map((id) => network.transport(id)));
    const rest = [groups[0]!, groups[2]!];
    // Each has stood in vain once before the two hear each other.
    const lost = new Set<string>();
    network.filter = ({ type, from, to }) => {
      if (type !== MessageType.PreVote || lost.has(`${from}>${to}`)) return true;
      lost.add(`${from}>${to}`);
      return false;
    };
    await groups[1]!.close();
    await leaderOf(rest);
  });

  it("is detected because its port refuses connections", async () => {
    const listen = [{ host: "127.0.0.1", port: 0 }];
    const transports = [1, 2, 3].map((id) => new GrpcTransport({ clusterId: "test", id, listen }));
    await Promise.all(transports.map((transport) => transport.bind()));
    const addresses = transports.map(({ addresses: [at] }) => `http://127.0.0.1:${at!.port}`);
    const groups = await three(transports, addresses);
    await groups[1]!.close();
    await leaderOf([groups[0]!, groups[2]!]);
  });

  it("stays leader if the report of its exit was false", async () => {
    const network = new MemoryNetwork();
    const handlers: TransportHandlers[] = [];
    const transports = [1, 2, 3].map((id): Transport => {
      const transport = network.transport(id);
      const start = transport.start.bind(transport);
      transport.start = (own) => {
        handlers[id - 1] = own;
        return start(own);
      };
      return transport;
    });
    const groups = await three(transports);
    const { term } = groups[1]!.status();
    for (let round = 0; round < 10; round++) {
      handlers[0]!.ended!(2);
      handlers[2]!.ended!(2);
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
    await until("all follow it", () => groups.every((group) => group.status().leader === 2));
    expect(groups[1]!.status()).toMatchObject({ term, leader: 2 });
  });
});
