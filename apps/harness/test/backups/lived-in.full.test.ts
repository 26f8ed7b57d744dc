// SEED= repeats the order of the operations and the choices within them, but not their timing. ROUNDS= runs longer.
import { PATIENCE } from "@flotilla/test-support";
import { expect, it } from "vitest";
import { chooseSeed, seededRandom } from "../../src/process/random.js";
import { startNetworkCluster } from "../network/cluster.js";
import { Operations } from "./lived-in/operations.js";
import { Server } from "./lived-in/server.js";
import { canBackUp } from "./support.js";

const { ROUNDS = "1" } = process.env;
const FIRST = ["backUp", "upgrade"];
/** Each round has all of these, in a random order. */
const ROUND = [
  "backUp",
  "restore",
  "restore",
  "upgrade",
  "rollBack",
  "rollBack",
  "rollBack",
  "removeCheckpoint",
  "reinstall",
  "runScript",
  "loseDisk",
];

function shuffled(names: string[], random: () => number): string[] {
  const ranked = names.map((name) => ({ name, rank: random() }));
  return ranked.sort((a, b) => a.rank - b.rank).map(({ name }) => name);
}

it.runIf(canBackUp)(
  "loses no file of a server's other users in backups, restores, rollbacks and expiry",
  { timeout: 600_000 * Number(ROUNDS) * PATIENCE },
  async () => {
    const seed = chooseSeed();
    console.log(`SEED=${seed}`);
    const random = seededRandom(seed);
    const rounds = Array.from({ length: Number(ROUNDS) }, () => shuffled(ROUND, random));

    await using cluster = await startNetworkCluster({ machines: 1, flags: ["--ingress=false"] });
    // The host program draws as often as time allows, so it needs its own numbers.
    const server = new Server(cluster, seededRandom(seed + 1));
    await server.setUp();

    const operations = new Operations(server, random);
    for (const name of [...FIRST, ...rounds.flat()]) {
      console.log(name);
      await operations[name]();
      expect(await server.findLost(), `the lost lines after ${name}, SEED=${seed}`).toEqual([]);
    }

    console.log(server.ledger.totals);
    expect(server.ledger.totals.kept).toBeGreaterThan(0);
  },
);
