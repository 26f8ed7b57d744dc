import { expect, it, vi } from "vitest";
import { limitsOf } from "./process.js";

const own = vi.hoisted(() => ({ files: 0, capabilities: [] as string[] }));

vi.mock("node:fs", async (original) => {
  const fs = await original();
  const readFileSync = (path, ...rest) =>
    path === "/proc/self/limits"
      ? `Max open files  ${own.files}  ${own.files}  files\n`
      : fs.readFileSync(path, ...rest);
  return { ...fs, readFileSync };
});
vi.mock("../process/protection.js", async (original) => ({
  ...(await original()),
  ownCapabilities: () => own.capabilities,
}));

it.each([
  // The limit of flotillad's service.
  [65_536, ["CAP_SYS_RESOURCE"], { soft: 65_536, hard: 524_288 }],
  [1_048_576, ["CAP_SYS_RESOURCE"], { soft: 1_048_576, hard: 1_048_576 }],
  [65_536, [], { soft: 65_536, hard: 65_536 }],
])("gives at least Docker's open files if it can: %i, %j", (files, capabilities, expected) => {
  Object.assign(own, { files, capabilities });
  expect(limitsOf({})).toEqual({ NOFILE: expected });
});
