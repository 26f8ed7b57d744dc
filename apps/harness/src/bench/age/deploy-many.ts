/**
 * `DIRECTORY FIRST END` runs the deployments with these numbers, on all sites concurrently. They share one
 * process, because starting the CLI for each would double the benchmark's time.
 */
import { main } from "@flotilla/cli";
import { editSite, SITES } from "./sites.js";

const [directory = "", first, end] = process.argv.slice(2);

async function deployOneSite(offset: number): Promise<void> {
  for (let deployment = Number(first) + offset; deployment < Number(end); deployment += SITES) {
    const status = await main(editSite(directory, deployment), process.env);
    if (status !== 0) console.log(`FAILED ${deployment}`);
  }
}

await Promise.all(Array.from({ length: SITES }, (_, offset) => deployOneSite(offset)));
