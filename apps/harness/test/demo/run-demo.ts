import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { freePorts, PATIENCE } from "@flotilla/test-support";
import { REPOSITORY } from "../../src/cluster/executables.js";
import type { Site } from "../../src/demo/site.js";
import { run } from "../run.js";
import { temporaryDirectory } from "../support.js";

export const DEMO_LIMIT_MS = 300_000 * PATIENCE;

/** Returns a directory and ports of the test's own, so that it disturbs no running `npm start`. */
export async function testSite(): Promise<Site> {
  const members = [];
  for (let i = 0; i < 3; i++) {
    const [client, peer, api, dns] = await freePorts(4);
    members.push({ client, peer, api, dns });
  }
  const ports = [];
  const startsRange = (port) => port % 10 === 0 && [1, 2, 3].every((i) => ports.includes(port + i));
  while (!ports.some(startsRange)) ports.push(...(await freePorts(1)));
  return { directory: temporaryDirectory(), webPort: ports.find(startsRange), members };
}

/** Runs the built demo to its end, as `npm start -- --once` does. */
export function runDemo(site: Site, args: string[] = [], env: Record<string, string> = {}) {
  const program = `
    const [url, args, site] = JSON.parse(process.argv[1]);
    const { demo } = await import(url);
    process.exit(await demo(args, site));`;
  const url = pathToFileURL(join(REPOSITORY, "apps/harness/dist/demo.js"));
  const input = JSON.stringify([url, ["--once", ...args], site]);
  const options = { env, timeoutMs: DEMO_LIMIT_MS - 10_000 };
  return run(process.execPath, ["--input-type=module", "--eval", program, input], options);
}
