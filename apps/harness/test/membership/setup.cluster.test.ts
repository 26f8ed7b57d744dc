import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, expect, it } from "vitest";
import { waitFor } from "../../src/index.js";
import { type Machine, Site } from "./machines.js";

const site = new Site();
afterAll(() => site[Symbol.asyncDispose]());

/** Makes a machine look like a systemd host whose systemctl only records its arguments. */
function fakeSystemd(machine: Machine) {
  const [bin, calls] = [join(machine.home, "bin"), join(machine.home, "calls")];
  mkdirSync(bin);
  mkdirSync(join(machine.home, "root/run/systemd/system"), { recursive: true });
  writeFileSync(join(bin, "systemctl"), `#!/bin/sh\necho "$*" >> '${calls}'\n`, { mode: 0o755 });
  machine.env["PATH"] = `${bin}:${process.env["PATH"]}`;
  return () => readFileSync(calls, "utf8");
}

const tokenOf = ({ stdout }) => /^flotillad join (\S+)$/m.exec(stdout)![1];

it("installs a service, waits for it, and can be repeated", async () => {
  const [n1, n2] = [await site.local("n1"), await site.local("n2")];
  const withoutSystemd = await n1.setUp("init");
  expect(withoutSystemd.stdout).toContain(`\nflotillad --data-dir ${n1.data}\n`);
  const ca = readFileSync(n1.tls.caFile, "utf8");

  const calls = fakeSystemd(n1);
  const installing = n1.setUp("init");
  const service = `flotillad-${n1.id.slice(0, 8)}.service`;
  await waitFor("the service to be enabled", () => calls().includes("enable"));
  expect(calls()).toMatch(new RegExp(`^daemon-reload\nenable --now --no-block ${service}\n`));
  const unit = readFileSync(join(n1.home, "root/etc/systemd/system", service), "utf8");
  expect(unit).toMatch(
    new RegExp(`^ExecStart="${process.execPath}" ".+flotillad.*" "--data-dir" "${n1.data}"$`, "m"),
  );
  // A checkout has no launcher, and so no script that tunes the allocator.
  expect(unit).toContain(' "MALLOC_MMAP_THRESHOLD_=131072"');
  n1.start();
  expect(await installing).toMatchObject({
    code: 0,
    stdout: expect.stringContaining("enabled and running"),
  });

  const [whileRunning, joined] = await Promise.all([
    n1.setUp("init"),
    n2.setUp("join", tokenOf(withoutSystemd)),
  ]);
  expect(joined).toMatchObject({
    code: 0,
    stdout: expect.stringContaining("n2 (127.0.0.1) is a manager"),
  });
  expect(await n2.setUp("join", tokenOf(whileRunning))).toEqual(joined);
  expect(readFileSync(n1.tls.caFile, "utf8")).toBe(ca);
  expect(await n1.ok("context", "issued", "--no-legend")).toMatch(/^\w+\s+admin\s+admin\s+\S+\n$/);
  // A manager that never starts does not cost the store its quorum.
  await n1.sees("voter up", "manager down");
});

it("refuses a restore on a machine that already has a cluster", async () => {
  const machine = await site.local("used");
  await machine.setUp("init");
  const refused = { code: 2, stderr: expect.stringContaining("cannot restore") };
  expect(await machine.setUp("init", "--restore=backup.db")).toMatchObject(refused);
  const fromRepository = ["--restore-from=repository", "--password-file=password"];
  expect(await machine.setUp("init", ...fromRepository)).toMatchObject(refused);

  // An earlier release may have restored it with this very command, which must still start it.
  const file = join(machine.data, "setup.json");
  const { restoreDigest: _, ...earlier } = JSON.parse(readFileSync(file, "utf8"));
  writeFileSync(file, JSON.stringify(earlier));
  const repeated = await machine.setUp("init", "--restore=backup.db");
  expect(repeated).toMatchObject({ code: 0, stderr: expect.stringContaining("is not read") });
});

it("names missing programs before it changes anything", async () => {
  const machine = await site.local("bare");
  machine.env["PATH"] = machine.home;
  writeFileSync(join(machine.home, "dnf"), "", { mode: 0o755 });
  const { code, stderr } = await machine.setUp("init");
  expect(code).toBe(1);
  expect(stderr).toContain("warning: ip is not on PATH, and is needed for container networks; ");
  expect(stderr).toContain("run dnf install iproute\n");
  expect(stderr).toMatch(
    /\nflotillad: perl is not on PATH.*\n {2}hint: run dnf install .*perl-lib/,
  );
  expect(existsSync(machine.data)).toBe(false);
});

it("leaves the data of another cluster alone", async () => {
  const machine = await site.local("old");
  mkdirSync(join(machine.data, "store"), { recursive: true });
  writeFileSync(join(machine.data, "store/member.json"), "{}");
  const { code, stderr } = await machine.setUp("init");
  expect([code, stderr]).toEqual([1, expect.stringContaining("did not set up")]);
  expect(readdirSync(join(machine.data, "store"))).toEqual(["member.json"]);
});
