import { expect, it } from "vitest";
import { collect } from "./support/harness.js";
import { CANNOT_RUN, startReal } from "./support/real.js";

it.skipIf(CANNOT_RUN)("journals every line of a flood before the unit's end", async () => {
  const { supervisor } = await startReal();
  const command = `/usr/bin/perl -e 'print "x" x 999, "\\n" for 1..12000; print "last\\n"'`;
  await supervisor.load("a.service", `[Service]\nType=oneshot\nExecStart=${command}\n`);
  expect(await supervisor.start("a.service")).toBe("done");
  const entries = await collect(supervisor.journal("a.service", { lines: 10 }));
  const last = entries.findIndex(({ message }) => message === "last");
  // "Starting" is the first entry.
  expect(entries[last]?.cursor).toBe(12_002);
  expect(entries[last + 1]?.message).toMatch(/^Main process exited/);
});
