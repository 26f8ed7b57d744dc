// `npm run shares -w @flotilla/harness`
// NFS and CIFS volumes on Debian's kernel, against the kernel's NFS server and Samba.
import { existsSync } from "node:fs";
import { join } from "node:path";
import { DOCKER_ROOT } from "@flotilla/test-support";
import { beforeAll, expect, it } from "vitest";
import { REPOSITORY } from "../../src/cluster/executables.js";
import { run } from "../run.js";
import { HOUR } from "./virtual-machine.js";

const IN_BOTH = {
  types: "nfs|nfs",
  "an empty share is filled from the image": "2750 1000:50|seed",
  NFS: "film|0:0",
  flags: "noatime|vers=4.1",
  "read-only NFS 3": "film (exit 1)",
  subpath: "film",
  CIFS: "1000",
  "the password in the container": "(exit 2)",
  "up of denied": "1 permission denied",
  "the password in the errors of denied": "0 (exit 1)",
  "up of absent": "1 no such file",
  "the password in the errors of absent": "0 (exit 1)",
  "up of locking": "1 connection refused",
  "the password in the errors of locking": "0 (exit 1)",
  "down -v keeps the files": "written|written|seed",
  "nothing stays mounted": "0 (exit 1)",
};

const hasDocker = existsSync(join(DOCKER_ROOT, "usr/sbin/dockerd"));
let output: string;

beforeAll(async () => {
  const guest = ["bash", join(import.meta.dirname, "shares-guest.sh"), REPOSITORY, DOCKER_ROOT];
  const subjects = ["flotilla", ...(hasDocker ? ["docker"] : [])];
  const command = [...guest, ...subjects].map((word) => `'${word}'`).join(" ");
  const script = join(REPOSITORY, "scripts/in-virtual-machine.sh");
  const { stdout, stderr } = await run("sh", [script, command], { timeoutMs: 3 * HOUR });
  output = stdout.replaceAll("\r", "");
  console.log(output, stderr);
}, 3 * HOUR);

function seenUnder(name: string): Record<string, string> {
  const part = output.split(/^== /m).find((one) => one.startsWith(name)) ?? "";
  return Object.fromEntries([...part.matchAll(/^@ (.*?) => (.*)$/gm)].map((line) => line.slice(1)));
}

it("mounts shares, keeps their passwords and files, and survives a hanging server and a partition", () => {
  expect(seenUnder("flotilla")).toEqual({
    ...IN_BOTH,
    "flotilla: the password in its data and log": "(exit 1)",
    "flotilla: commands hang on the share": "",
    "flotilla: another container starts meanwhile": "started",
    "flotilla: the share is back": "written",
    "flotilla: NFS 3 with rpc-statd": "locked",
    "flotilla: the writer starts on": "worker",
    "flotilla: its machine still reaches the server": "",
    "flotilla: the writer moves to": "guest",
    "flotilla: it has its data": "1",
    "flotilla: containers whose writes interleave": "",
  });
});

it.runIf(hasDocker)("does as Docker does", () => {
  expect(seenUnder("docker")).toEqual(IN_BOTH);
});
