import { spawnSync } from "node:child_process";
import { describe, expect, it } from "vitest";
import { ETCD, FLOTILLA, FLOTILLAD } from "../../src/cluster/executables.js";

/** Returns the option that makes Node report another version. */
function pretending(version: string): string {
  const code = `Object.defineProperty(process.versions, "node", { value: "${version}" });
    Object.defineProperty(process, "version", { value: "v${version}" });`;
  return `--import=data:text/javascript,${encodeURIComponent(code)}`;
}

describe.each(["24.16.0", "26.14.0"])("on Node %s", (version) => {
  it.each([
    ["flotilla", FLOTILLA],
    ["flotillad", FLOTILLAD],
    ["etcd", ETCD],
  ])("%s refuses to start, and names the fix", (name, program) => {
    const args = [pretending(version), program, "--version"];
    expect(spawnSync(process.execPath, args, { encoding: "utf8" })).toMatchObject({
      status: 1,
      stdout: "",
      stderr: expect.stringMatching(
        `^error: ${name} needs Node 26.15 or later, but .* is v${version}\n  hint: update that Node`,
      ),
    });
  });
});
