import { expect, it } from "vitest";
import { withJournalEvent } from "../journal-events.js";
import { PlainLog } from "./plain-log.js";

const START = ["Starting web...", "Started web."];
const RESTART = [
  "Failed with result 'exit-code'.",
  "Scheduled restart job, restart counter is at 1.",
  "Queued restart job: Restart=.",
  "Stopped web.",
];
const exit = (how) => `Main process exited, code=${how}`;
const CRASH = [...START, "> FATAL", exit("exited, status=1/FAILURE"), ...RESTART];

function shown(messages, plain = new PlainLog(), unit = "web") {
  const lines = messages.map((message) =>
    withJournalEvent({
      unit,
      message: message.replace(/^> /, ""),
      source: message.startsWith(">") ? "stdout" : "supervisor",
    }),
  );
  return lines.flatMap((line) => plain.next(line)?.message ?? []);
}

it.for([
  [
    [...CRASH, ...CRASH],
    ["FATAL", "exited with code 1", "FATAL", "exited with code 1"],
  ],
  [[...START, exit("dumped, status=11/SEGV"), ...RESTART], ["exited with code 139 (SIGSEGV)"]],
  [[...START, exit("killed, status=15/TERM")], ["exited with code 143 (SIGTERM)"]],
  [[...START, "Stopping web...", exit("killed, status=15/TERM"), "Stopped web."], []],
  [[...START, exit("exited, status=203/EXEC"), ...RESTART], ["exited with code 203"]],
  [
    [
      "Starting web...",
      "Failed at step EXEC running /app: no such file",
      exit("exited, status=203/EXEC"),
      ...RESTART,
      "Failed to start web.",
    ],
    ["cannot run /app: no such file"],
  ],
  [
    [
      ...START,
      "Stopping web...",
      "State 'stop-sigterm' timed out.",
      exit("killed, status=9/KILL"),
      "Failed with result 'timeout'.",
    ],
    ["did not stop in time, and is killed"],
  ],
  [
    [...CRASH, "Start request repeated too quickly.", "Failed with result 'start-limit-hit'."],
    ["FATAL", "exited with code 1", "has used up its restart attempts"],
  ],
  [
    ["> Started web.", "> Failed to start x", "Unhealthy: 500"],
    ["Started web.", "Failed to start x", "Unhealthy: 500"],
  ],
])("rewords journal %#", ([messages, expected]) => {
  expect(shown(messages)).toEqual(expected);
});

it("follows each container by itself", () => {
  const plain = new PlainLog();
  const crash = [exit("exited, status=2/INVALIDARGUMENT")];
  expect(shown(crash, plain, "a")).toEqual(["exited with code 2"]);
  expect(shown(crash, plain, "b")).toEqual(["exited with code 2"]);
});
