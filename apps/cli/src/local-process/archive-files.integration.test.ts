import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import * as fs from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { canChangeUser } from "@flotilla/test-support/abilities";
import { beforeEach, describe, expect, it } from "vitest";

const COMMAND = join(import.meta.dirname, "../../bin/flotilla.js");
let root: string;
let archive: Buffer;

beforeEach(async () => {
  root = fs.mkdtempSync(join(tmpdir(), "flotilla-archive-"));
  archive = randomBytes(3_000_000);
  const server = createServer((_, response) => response.end(archive));
  await once(server.listen(join(root, "api.sock")), "listening");
  return async () => {
    await server[Symbol.asyncDispose]();
    fs.rmSync(root, { recursive: true });
  };
});

/** Runs a script in which `flotilla` downloads `archive`, whatever it asks for. */
function sh(script: string, prefix = "") {
  const env = { PATH: process.env.PATH, HOME: root, FLOTILLA_ENDPOINT: `unix://${root}/api.sock` };
  const flotilla = `flotilla() { ${prefix} "${process.execPath}" "${COMMAND}" "$@"; }`;
  return promisify(execFile)("sh", ["-ec", `${flotilla}\n${script}`], { cwd: root, env });
}

const read = (name: string) => fs.readFileSync(join(root, name));

describe.each(["volume backup data", "image save app -o"])("%s", (command) => {
  it.each(["-", "/dev/stdout", "/dev/fd/1"])("prints only the archive for %s", async (name) => {
    await sh(`echo earlier >appended
      flotilla ${command} ${name} >redirected
      flotilla ${command} ${name} >>appended
      flotilla ${command} ${name} | cat >piped`);

    expect(read("redirected").equals(archive)).toBe(true);
    expect(read("piped").equals(archive)).toBe(true);
    expect(read("appended").equals(Buffer.concat([Buffer.from("earlier\n"), archive]))).toBe(true);
  });
});

it.each(["volume backup data -", "image save app", "backup cat data/file"])(
  "fails in %s if its last write is cut short",
  async (command) => {
    archive = randomBytes(4_000);
    await expect(sh(`ulimit -f 1; flotilla ${command} >out`)).rejects.toMatchObject({
      code: 1,
      stderr: expect.stringContaining("file too large"),
    });
  },
);

describe.runIf(canChangeUser)("a user without root, who saves through a link,", () => {
  // The capability lets the user read the checkout, but write nothing more.
  const AS_USER = `setpriv --reuid=1234 --regid=1234 --groups=2345 \\
    --inh-caps=+dac_read_search --ambient-caps=+dac_read_search`;

  function saveOver(owner: string, mode: string) {
    const prepare = `chmod 777 . api.sock; echo earlier >data.tar; ln -s data.tar link
      chown ${owner} data.tar; chmod ${mode} data.tar`;
    return sh(`${prepare}\nflotilla volume backup data link`, AS_USER);
  }

  it.each([
    ["1235:2345", "660", { gid: 2345, mode: 0o100660 }],
    ["1234:2346", "640", { gid: 1234, mode: 0o100600 }],
  ])("gives no other group access to a target of %s", async (owner, mode, expected) => {
    await saveOver(owner, mode);
    expect(fs.statSync(join(root, "data.tar"))).toMatchObject(expected);
    expect(read("link").equals(archive)).toBe(true);
  });

  it("keeps the access of a group that the directory passes on", async () => {
    await sh("chgrp 2346 .; chmod g+s .");
    await saveOver("1234:2346", "640");
    expect(fs.statSync(join(root, "data.tar"))).toMatchObject({ gid: 2346, mode: 0o100640 });
  });

  it("leaves a read-only target as it is", async () => {
    await expect(saveOver("1234:1234", "444")).rejects.toThrow("EACCES");
    expect(read("link").toString()).toBe("earlier\n");
  });
});
