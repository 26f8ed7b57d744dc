import type { JournalLine } from "@flotilla/client";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { callForLines, ifNotFound } from "../api/http.js";
import { count } from "../format.js";
import { isSingleServer, machineName, nameOf, sourceName } from "../state/cluster.js";
import { logText } from "../state/log-buffer.js";
import { collectLogs } from "../state/log-download.js";
import type { LogSource } from "../state/log-sources.js";

/** Saves journals as one text file, in the order of time. */
export function LogDownload(props: {
  readonly name: string;
  readonly sources: readonly LogSource[];
}): VNode {
  const { sources } = props;
  const [isBusy, setBusy] = useState(false);
  const [notes, setNotes] = useState<readonly string[]>([]);

  async function download(): Promise<void> {
    setBusy(true);
    const { lines, cut, failed } = await collectLogs(sources, readJournal);
    const time = new Date().toISOString().replaceAll(/[-:]|\.\d+/g, "");
    if (failed.size < sources.length) save(`${props.name}-${time}.log`, logText(lines, originOf));
    setNotes([
      ...[...failed].map(
        ([source, error]) => `The file lacks ${sourceName(source)}: ${error.message}`,
      ),
      ...[...cut].map(
        ([source, kept]) =>
          `The file has only the last ${count(kept, "line")} of ${sourceName(source)}.`,
      ),
    ]);
    setBusy(false);
  }

  return (
    <>
      <button type="button" disabled={isBusy || sources.length === 0} onClick={download}>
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

async function readJournal({ name, removed }: LogSource, lines: number): Promise<JournalLine[]> {
  const input = { parameters: { name }, query: { lines, removed }, timeoutMs: 120_000 };
  return (
    (await callForLines("GET /flotilla/v1/units/:name/journal", input).catch(ifNotFound)) ?? []
  );
}

function originOf({ unit, machine }: JournalLine): string {
  const { text } = nameOf(unit);
  return isSingleServer.value ? text : `${machineName(machine)} ${text}`;
}

function save(name: string, text: string): void {
  const url = URL.createObjectURL(new Blob([text], { type: "text/plain" }));
  Object.assign(document.createElement("a"), { href: url, download: name }).click();
  // The browser reads the blob after the click.
  setTimeout(() => URL.revokeObjectURL(url), 60_000);
}
