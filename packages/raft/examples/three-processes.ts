import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { GrpcTransport, RaftGroup } from "@flotilla/raft/node";

const id = Number(process.argv[2] ?? 1);
const ports = (process.argv[3] ?? "7401,7402,7403").split(",").map(Number);
const members = ports.map((port, at) => ({ id: at + 1, address: `http://127.0.0.1:${port}` }));
let value = 0;

const group = await RaftGroup.open<number, number>({
  id,
  clusterId: "counter",
  members,
  storage: { directory: `counter-${id}` },
  transport: new GrpcTransport({
    clusterId: "counter",
    id,
    listen: [{ host: "127.0.0.1", port: ports[id - 1]! }],
  }),
  stateMachine: {
    apply: (entries) =>
      entries.map(({ command }) => {
        value += command ?? 0;
        return value;
      }),
    snapshot: async function* () {
      yield Buffer.from(`${value}`);
    },
    restore: async (chunks) => {
      value = Number(await text(chunks));
    },
  },
});
group.on("leader", (leader, term) => console.log(`member ${leader} leads in term ${term}`));
group.on("unreachable", (error) => console.warn(error.message));
group.on("fatal", (error) => {
  console.error(error.message);
  process.exit(1);
});
for await (const line of createInterface(process.stdin)) {
  await group.propose(Number(line)).then(console.log, (error) => console.error(error.message));
}
await group.close();
