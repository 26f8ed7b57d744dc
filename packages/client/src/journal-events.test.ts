import { expect, it } from "vitest";
import { withJournalEvent } from "./journal-events.js";

it.each([
  ["Starting Compose shop: web...", "starting"],
  ["Stopping Compose shop: web...", "stopping"],
  ["Stopping timed out.", undefined],
  ["Main process exited, code=exited, status=0/SUCCESS", "completed"],
  ["Main process exited, code=killed, status=15/TERM", "terminated"],
  ["Main process exited, code=killed, status=9/KILL", "crashed"],
  ["Failed to prepare: no such image", "start-failed"],
  ["Failed with result 'exit-code'.", "failed"],
])("gives the supervisor's line %j the event %s", (message, event) => {
  expect(withJournalEvent({ source: "supervisor", message }).event).toBe(event);
});

it("leaves a unit's own output alone, and keeps the daemon's event", () => {
  expect(withJournalEvent({ source: "stdout", message: "Starting nginx" }).event).toBeUndefined();
  const line = { source: "supervisor", message: "Failed over.", event: "started" };
  expect(withJournalEvent(line).event).toBe("started");
});
