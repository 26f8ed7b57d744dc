// Measures the time that the guard's wrapper adds to commands for a container that has not moved.
import { loadavg } from "node:os";
import { it } from "vitest";
import { startScriptServer } from "./script-server.js";
import { migrate } from "./sides.js";

const { ROUNDS = "60" } = process.env;
const COMMANDS = [
  "exec metrics-store-1 true",
  "inspect $id",
  "compose -f metrics/compose.yaml ps",
  "ps",
];

/** The two programs take turns, so that both meet the same load. It prints nanoseconds. */
const timeBoth = (command: string) => `id=$(docker ps -qf name=metrics)
for round in $(seq ${ROUNDS}); do
  start=$(date +%s%N); FLOTILLA_GUARD=off original-docker ${command} >/dev/null
  middle=$(date +%s%N); docker ${command} >/dev/null
  echo $((middle - start)) $(($(date +%s%N) - middle))
done`;

const medianMs = (times: number[]) =>
  (times.toSorted((a, b) => a - b)[times.length >> 1] / 1e6).toFixed(1);

it("measures the wrapper", { timeout: 3_600_000 }, async () => {
  const server = await startScriptServer();
  await server.sh(migrate("from-docker", "shop", "wiki"));
  for (const command of COMMANDS) {
    const lines = (await server.sh(timeBoth(command))).split("\n");
    const pairs = lines.map((line) => line.split(" ").map(Number));
    const direct = medianMs(pairs.map(([time]) => time));
    const added = medianMs(pairs.map(([first, second]) => second - first));
    console.log(`docker ${command}: ${direct} ms, and ${added} ms more; load ${loadavg()[0]}`);
  }
});
