import { once } from "node:events";
import { type Client, ClientError, type JournalLine, type JournalQuery } from "@flotilla/client";
import { logTimeText, ownLinesOf, UNREADABLE_LOG } from "@flotilla/client/internal/docker";
import { getContainer, listContainers } from "../../containers/names.js";
import { CliError } from "../../errors.js";
import { queryOf } from "../../journal/journal.js";
import { printableOutput } from "../../output/printable.js";
import { isStopped, machineOf } from "../../projects/containers.js";
import { shownLines, TAIL_MARGIN } from "../../projects/log-lines.js";
import type { Verb } from "./verb.js";

type LogsOptions = { follow?: boolean; tail?: string; since?: string; timestamps?: boolean };

const ENDING = /^(completed|terminated|crashed|stopped|failed)$/;

/** `flotilla docker logs`. It prints the container's own lines, each to its own stream, and notices of gaps. */
export const logs: Verb<LogsOptions> = async ({ context: { api } }, [name = ""], options) => {
  const { lines, since } = queryOf({ tail: "all", ...options, follow: false, output: "cat" });
  const container = getContainer(await listContainers(api), name);
  if (container.unit.discardsOutput) {
    throw new CliError(`cannot read the logs of ${container.name}: ${UNREADABLE_LOG}`, {
      hint: "its logging driver is none; recreate it without that to keep its output",
    });
  }
  const machine = container.unit.global ? machineOf(container) : {};
  let last: JournalLine | undefined;
  let hasEnded = false;

  /** Yields the lines that earlier calls have not. Following ends when the container does. */
  async function* read(query: JournalQuery): AsyncGenerator<JournalLine[]> {
    const seen = last;
    const from = seen?.timestamp ?? since;
    const whole = { ...query, ...ownLinesOf(container), ...machine, ...(from && { since: from }) };
    for await (const batch of api.journalBatches(container.unit.name, whole)) {
      const wanted: JournalLine[] = [];
      for (const line of batch) {
        if (seen && line.timestamp <= seen.timestamp && line.cursor <= seen.cursor) continue;
        last = line;
        if (line.source !== "supervisor" || line.event === "gap") wanted.push(line);
        else if (line.event !== undefined) hasEnded = ENDING.test(line.event);
        if (hasEnded && query.follow) return yield wanted;
      }
      yield wanted;
    }
  }

  async function print(batches: AsyncIterable<readonly JournalLine[]>): Promise<void> {
    for await (const batch of batches) await printLines(batch, options);
  }

  function readFromStart(): AsyncGenerator<JournalLine[]> {
    last = undefined;
    return read(lines === undefined ? {} : { lines: lines + TAIL_MARGIN });
  }

  try {
    await print(shownLines(readFromStart, lines));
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

/** Writes consecutive lines of one stream together. */
async function printLines(
  lines: readonly JournalLine[],
  { timestamps }: LogsOptions,
): Promise<void> {
  let pending = "";
  for (const [index, { source, message, timestamp, cursor }] of lines.entries()) {
    const stream = source === "stdout" ? process.stdout : process.stderr;
    const time = timestamps ? `${logTimeText({ timestamp, cursor })} ` : "";
    const text = (stream.isTTY ? printableOutput(message) : message).replace(/\n$/, "");
    pending += `${time}${source === "supervisor" ? "flotilla: " : ""}${text}\n`;
    if (lines[index + 1]?.source === source) continue;
    if (!stream.write(pending)) await once(stream, "drain");
    pending = "";
  }
}

async function hasLeftMachine(api: Client, unit: string): Promise<boolean> {
  const { departures = [] } = await api.explain(unit);
  return departures.length > 0;
}
