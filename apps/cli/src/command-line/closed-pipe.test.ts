import { expect, it, onTestFinished, vi } from "vitest";
import { runCli } from "../../test/run-cli.js";
// Loading the commands must not count against the time limit of the first test.
import "../program.js";

it.for([
  ["compose -p shop ps", 0],
  ["docker logs web", 0],
  ["volume ls", 0],
  ["help", 0],
  ["compose -p shop rollback", 141],
  ["compose -p shop follow", 141],
  ["docker run --rm busybox", 141],
  ["docker exec db pg_dump", 141],
] as const)("ends %s with %i if the reader of its output exits", async ([line, code]) => {
  const exit = vi.spyOn(process, "exit").mockImplementation(() => undefined as never);
  onTestFinished(() => exit.mockRestore());
  // The invalid option ends the command before it connects.
  await runCli(["--request-timeout", "never", ...line.split(" ")]);
  process.stdout.listeners("error").at(-1)(Object.assign(new Error("write"), { code: "EPIPE" }));
  expect(exit).toHaveBeenCalledWith(code);
});
