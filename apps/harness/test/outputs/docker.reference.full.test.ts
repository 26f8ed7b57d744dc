// Confirms that docker.txt has Docker's output. UPDATE=1 records it again.
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { dockerUnavailable, TestDocker } from "@flotilla/test-support";
import { expect, it } from "vitest";
import { canRunImages } from "../images/support.js";
import { untilFinished } from "../support.js";
import { record } from "./record.js";
import { WEEK } from "./week.js";

const FILE = join(import.meta.dirname, "docker.txt");

/** Docker works on services concurrently, so the order of its lines varies, and with it their alignment. */
const sortedLines = (text: string): string[] => text.replaceAll(/ +/g, " ").split("\n").sort();

it.skipIf(dockerUnavailable() || !canRunImages)(
  "Docker prints docker.txt in the same week",
  { timeout: 1_500_000 },
  async () => {
    const docker = untilFinished(await TestDocker.start());
    const server = { host: docker.host, prelude: `docker() (\n${docker.script})` };
    const steps = WEEK.filter(({ isOwn }) => !isOwn);
    const transcript = await record(server, steps);
    if (process.env["UPDATE"]) writeFileSync(FILE, transcript);
    expect(sortedLines(transcript)).toEqual(sortedLines(readFileSync(FILE, "utf8")));
  },
);
