import { once } from "node:events";
import { type Client, ClientError, type JournalLine, type JournalQuery } from "@flotilla/client";
import { printableOutput } from "../../output/printable.js";
import { isStopped, machineOf } from "../compose/containers.js";
import { shownLines, TAIL_MARGIN } from "../compose/log-lines.js";
import { queryOf } from "../journal/index.js";
import { getContainer, listContainers } from "./names.js";
import type { Verb } from "./shared.js";

type LogsOptions = { follow?: boolean; tail?: string; since?: string; timestamps?: boolean };

const ENDING = /^(completed|terminated|crashed|stopped|failed)$/;

/** `flotilla docker logs`. It prints only the container's own lines, each to its own stream. */
export const logs: Verb<LogsOptions> = async ({ context: { api } }, [name = ""], options) => {
  const { lines, since } = queryOf({ tail: "all", ...options, follow: false, output: "cat" });
  const container = getContainer(await listContainers(api), name);
  const machine = container.unit.global ? machineOf(container) : {};
  let last: JournalLine | undefined;
  let hasEnded = false;

  /** Yields the lines that earlier calls have not. Following ends when the container does. */
  async function* read(query: JournalQuery): AsyncGenerator<JournalLine> {
    const seen = last;
    const from = seen?.timestamp ?? since;
    const whole = { ...query, ...machine, ...(from && { since: from }) };
    for await (const line of api.journal(container.unit.name, whole)) {
      if (seen && line.timestamp <= seen.timestamp && line.cursor <= seen.cursor) continue;
      last = line;
      if (line.source !== "supervisor") yield line;
      else if (line.event !== undefined) hasEnded = ENDING.test(line.event);
      if (hasEnded && query.follow) return;
    }
  }

  async function print(all: AsyncIterable<JournalLine>): Promise<void> {
    for await (const { source, message, timestamp } of all) {
      const stream = source === "stderr" ? process.stderr : process.stdout;
      const time = options.timestamps ? `${new Date(timestamp).toISOString()} ` : "";
      const text = (stream.isTTY ? printableOutput(message) : message).replace(/\n$/, "");
      if (!stream.write(`${time}${text}\n`)) await once(stream, "drain");
    }
  }

  try {
    await print(shownLines(read(lines === undefined ? {} : { lines: lines + TAIL_MARGIN }), lines));
  } catch (error) {
    const hasNoMachine = ClientError.is(error) && error.code === "not-found";
    // As in Docker, a container that has never started has an empty log.
    if (hasNoMachine && !(await hasLeftMachine(api, container.unit.name))) return;
    throw error;
  }
  if (!options.follow || hasEnded || isStopped(container)) return;
  await print(read({ follow: true }));
  // The last lines may be written after the report of the exit.
  await print(read({}));
};

async function hasLeftMachine(api: Client, unit: string): Promise<boolean> {
  const { departures = [] } = await api.explain(unit);
  return departures.length > 0;
}
