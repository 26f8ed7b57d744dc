import { withJournalEvent } from "@flotilla/client/internal";
import { failedRun } from "@flotilla/client/internal/status";
import { expect, it } from "vitest";

const GOOD = ["Starting web...", "> old version", "Stopping web...", "Stopped web."];
const CRASH = [
  "Starting web...",
  "> bad flag",
  "Failed with result 'exit-code'.",
  "Queued restart job: Restart=.",
];
const RESTORED = ["Starting web...", "> old version"];

function output(replaced: boolean, ...messages: string[]): string[] {
  const lines = messages.map((message) => ({
    message,
    source: message.startsWith(">") ? ("stdout" as const) : ("supervisor" as const),
  }));
  return failedRun(lines.map(withJournalEvent), { replaced })
    .filter(({ source }) => source === "stdout")
    .map(({ message }) => message.slice(2));
}

it("leaves out the versions before and after the failed one", () => {
  expect(output(true, ...GOOD, ...CRASH, "Stopped web.", ...RESTORED)).toEqual(["bad flag"]);
  expect(output(false, ...GOOD, ...CRASH, ...CRASH)).toEqual(["bad flag"]);
});

it("keeps the cause if a restart has begun", () => {
  const again = ["Starting web...", "> banner", "Stopped web."];
  expect(output(true, ...GOOD, ...CRASH, ...again, ...RESTORED)).toEqual(["bad flag", "banner"]);
  expect(output(false, ...CRASH, "Starting web...")).toEqual(["bad flag"]);
});

it("does not blame an earlier deployment's crash", () => {
  const hangs = ["Starting web...", "> waiting", "Stopped web."];
  expect(output(true, ...CRASH, ...GOOD, ...hangs, ...RESTORED)).toEqual(["waiting"]);
});

it("keeps a run whose start is no longer in the journal", () => {
  expect(output(false, "> one", "> two")).toEqual(["one", "two"]);
});
