import { execFile } from "node:child_process";
import { createHash } from "node:crypto";
import { chmodSync, existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it } from "vitest";
import { parse } from "yaml";
import { INSTALL_PACKAGES_SCRIPT } from "../src/host-packages/index.js";
import { generateUserData, parseCloudConfig } from "../src/index.js";
import { KEY, scratch, serve, TOKEN } from "./support.js";

const run = promisify(execFile);
const CLOUD_INIT = join(import.meta.dirname, "../../../.cache/cloud-init");
const common = { joinToken: TOKEN, metadata: "a=it's $(b) #c", sshKeys: [KEY] };
const forStock = (archiveUrl: string, archiveSha256: string) =>
  generateUserData({ ...common, image: { type: "cloud-init", archiveUrl, archiveSha256 } });

it("generates user data that parses to the same settings", () => {
  expect(
    parseCloudConfig(generateUserData({ ...common, image: { type: "flotilla" } })),
  ).toMatchObject({
    diagnostics: [],
    plan: {
      users: [{ name: "core", sshKeys: [KEY] }],
      cluster: { token: TOKEN, options: { metadata: common.metadata } },
    },
  });
});

it("generates user data that passes cloud-init schema", async ({ skip }) => {
  const program = join(CLOUD_INIT, "usr/bin/cloud-init");
  skip(
    !existsSync(program) || !existsSync("/usr/bin/python3"),
    "needs python3 and scripts/unpack-cloud-init.sh",
  );
  const good = forStock("http://127.0.0.1:1/a.tar.gz", "1".repeat(64));
  const cwd = scratch({ good, bad: good.replace("package_update: true", "package_update: 7") });
  const env = { PATH: "/usr/bin", PYTHONPATH: join(CLOUD_INIT, "usr/lib/python3/dist-packages") };
  const schema = (file) =>
    run("/usr/bin/python3", [program, "schema", "--config-file", file], { cwd, env });
  expect((await schema("good")).stdout).toContain("Valid");
  await expect(schema("bad")).rejects.toThrow("package_update");
});

it("generates a command that installs and joins only if the archive's checksum matches", async ({
  skip,
}) => {
  skip(!existsSync("/usr/bin/curl"), "needs curl");
  const cwd = scratch({ "flotilla/bin/flotillad": '#!/bin/sh\nprintf "%s\\n" "$@"; cat' });
  chmodSync(join(cwd, "flotilla/bin/flotillad"), 0o755);
  await run("tar", ["-czf", "archive", "flotilla"], { cwd });
  const archive = readFileSync(join(cwd, "archive"));
  const url = await serve((_, response) => response.end(archive));
  const boot = (sha256: string) => {
    const { runcmd, write_files: files } = parse(forStock(url, sha256));
    const [prefix, token] = [scratch(), join(scratch({ token: files[0].content }), "token")];
    const [shell, ...args] = runcmd[1];
    expect(runcmd[0]).toEqual(["sh", "-ec", INSTALL_PACKAGES_SCRIPT]);
    expect(args.splice(5, 2, prefix, token)).toEqual(["/usr/local", files[0].path]);
    return { prefix, token, result: run(shell, args, { env: { PATH: "/usr/bin:/bin" } }) };
  };
  const good = boot(createHash("sha256").update(archive).digest("hex"));
  expect((await good.result).stdout).toBe(`join\n-\n--metadata=${common.metadata}\n${TOKEN}`);
  expect(existsSync(good.token)).toBe(false);
  const bad = boot("0".repeat(64));
  await expect(bad.result).rejects.toThrow("did NOT match");
  expect(readdirSync(bad.prefix)).toEqual([]);
});
