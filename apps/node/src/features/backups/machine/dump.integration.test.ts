import { spawnSync } from "node:child_process";
import { expect, it } from "vitest";
import { dumpArguments } from "./dump.js";

function dump(command: string, env = process.env) {
  const [program, ...args] = dumpArguments(command);
  return spawnSync(program, args, { encoding: "utf8", env });
}

it.each([
  ["echo rows | cat", 0],
  ["false || echo rows", 0],
  ["false | gzip", 1],
  ["false; echo rows", 1],
  ["echo rows | false | cat; echo more", 1],
])("ends the dump `%s` with status %i", (command, status) => {
  expect(dump(command)).toMatchObject({ status, ...(status === 0 && { stdout: "rows\n" }) });
});

it("fails a pipeline also in an image without bash", () => {
  expect(dump("false | echo rows", { PATH: "/nowhere" }).status).toBe(1);
  expect(dump("false || echo rows", { PATH: "/nowhere" }).stdout).toBe("rows\n");
});
