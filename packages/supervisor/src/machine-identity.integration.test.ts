import { execFileSync } from "node:child_process";
import { expect, it } from "vitest";
import { machineSpecifiers, osRelease } from "./machine-identity.js";

const printed = (command: string): string => execFileSync("sh", ["-c", command]).toString().trim();

it("resolves specifiers to the values that uname and id print", () => {
  const [release, host, uid, user, group] = printed(
    "uname -r; uname -n; id -u; id -un; id -gn",
  ).split("\n");
  expect(machineSpecifiers()).toMatchObject({
    t: "/run",
    S: "/var/lib",
    C: "/var/cache",
    L: "/var/log",
    E: "/etc",
    v: release,
    H: host,
    U: uid,
    u: user,
    g: group,
    b: expect.stringMatching(/^[0-9a-f]{32}$/),
    o: osRelease()["ID"] ?? "",
  });
});
