import type { JournalLine } from "@flotilla/client";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { callForLines, ifNotFound } from "../api/http.js";
import { count } from "../format.js";
import { machineName, nameOf } from "../state/cluster.js";
import { logText } from "../state/log-buffer.js";
import type { Unit } from "../state/model.js";

/** The units share this many lines equally. */
const LINES_MAX = 200_000;

/** Saves the units' journals as one text file, in the order of time. */
export function LogDownload(props: {
  readonly name: string;
  readonly units: readonly Unit[];
}): VNode {
  const { units } = props;
  const [isBusy, setBusy] = useState(false);
  const [notes, setNotes] = useState<readonly string[]>([]);

  async function download(): Promise<void> {
    setBusy(true);
    const query = { lines: Math.ceil(LINES_MAX / units.length) };
    const journals: JournalLine[][] = [];
    const problems: string[] = [];
    for (const { name } of units) {
      const input = { parameters: { name }, query, timeoutMs: 120_000 };
      const { text } = nameOf(name);
      try {
        const route = "GET /flotilla/v1/units/:name/journal";
        const lines = (await callForLines(route, input).catch(ifNotFound)) ?? [];
        journals.push(lines);
        if (lines.length < query.lines) continue;
        problems.push(`The file has only the last ${count(query.lines, "line")} of ${text}.`);
      } catch (error) {
        problems.push(`The file lacks ${text}: ${(error as Error).message}`);
      }
    }
    const origin = ({ unit, machine }: JournalLine): string =>
      `${machineName(machine)} ${nameOf(unit).text}`;
    const time = new Date().toISOString().replaceAll(/[-:]|\.\d+/g, "");
    if (journals.length > 0) save(`${props.name}-${time}.log`, logText(journals.flat(), origin));
    setNotes(problems);
    setBusy(false);
  }

  return (
    <>
      <button type="button" disabled={isBusy || units.length === 0} onClick={download}>
        {isBusy ? "Downloading…" : "Download"}
      </button>
      {notes.length > 0 && (
        <p class="note busy" role="status">
          {notes.slice(0, 5).join(" ")}{" "}
          {notes.length > 5 && `${notes.length - 5} more are incomplete.`}
        </p>
      )}
    </>
  );
}

function save(name: string, text: string): void {
  const url = URL.createObjectURL(new Blob([text], { type: "text/plain" }));
  Object.assign(document.createElement("a"), { href: url, download: name }).click();
  // The browser reads the blob after the click.
  setTimeout(() => URL.revokeObjectURL(url), 60_000);
}
