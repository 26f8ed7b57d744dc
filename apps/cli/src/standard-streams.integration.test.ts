import { execFile } from "node:child_process";
import { once } from "node:events";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it } from "vitest";

const COMMAND = join(import.meta.dirname, "../bin/flotilla.js");

/** A preloaded module that reports whether descriptor 0 is still the same file at the exit. */
const CHECK = `const { fstatSync } = require("node:fs");
const { ino } = fstatSync(0);
process.on("exit", () => console.error(fstatSync(0).ino === ino ? "open" : "reused"));`;

// A shell gives /dev/null to a background job.
it.each(["/dev/null", "check.cjs"])("keeps descriptor 0 open if it is %s", async (input) => {
  using root = mkdtempDisposableSync(join(tmpdir(), "flotilla-input-"));
  writeFileSync(join(root.path, "check.cjs"), CHECK);
  await using server = createServer((socket) => socket.resume());
  await once(server.listen(join(root.path, "api.sock")), "listening");

  const script = `"$0" --require ./check.cjs "$1" fd-forward api.sock <${input}`;
  const args = ["-c", script, process.execPath, COMMAND];
  const { stderr } = await promisify(execFile)("sh", args, { cwd: root.path });

  expect(stderr).toBe("open\n");
});
