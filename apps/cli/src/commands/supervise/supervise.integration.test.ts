import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { mkdir, mkdtemp, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { canMount } from "@flotilla/test-support/abilities";
import { describe, expect, it, onTestFinished } from "vitest";
import { readUnitFolder } from "./folder.js";
import { refuseHostUnits } from "./host-units.js";
import { type SuperviseOptions, supervise } from "./run.js";

const INIT = join(import.meta.dirname, "../../../bin/flotilla-init");
const noPerl = !existsSync("/usr/bin/perl");
if (noPerl) console.warn("skipped: needs /usr/bin/perl (Debian package perl-base)");

/** A folder of its own with files in it; values that begin with `->` are links. */
async function folderOf(files: Readonly<Record<string, string>>): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), "flotilla-supervise-"));
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  for (const [name, text] of Object.entries(files)) {
    const path = join(directory, name);
    await mkdir(join(path, ".."), { recursive: true });
    if (text.startsWith("->")) await symlink(text.slice(2), path);
    else await writeFile(path, text);
  }
  return directory;
}

const INSTALL = "[Install]\nWantedBy=multi-user.target\n";

/** The names of the units that a text pulls in. */
function pulledIn(text: string | undefined): string[] {
  return [...(text ?? "").matchAll(/^(?:Wants|Requires)=(.*\.service)$/gm)].map(([, one]) => one!);
}

it("reads a folder as systemd does: drop-ins, instances, masks, what is enabled", async () => {
  const directory = await folderOf({
    "a.service": `[Service]\nExecStart=/bin/a\n${INSTALL}`,
    "a.service.d/20.conf": "[Service]\nExecStart=\nExecStart=/bin/b\n",
    "a.service.d/10.conf": "[Unit]\nDescription=ten\n",
    "a.service.d/README": "no drop-in",
    "w@.service": "[Service]\nExecStart=/bin/w %i\n",
    "multi-user.target.wants/w@1.service": "->../w@.service",
    "masked.service": "->/dev/null",
    "beside.service": "[Service]\nExecStart=/bin/c\n[Install]\nWantedBy=a.service halt.target\n",
    "a.service.requires/masked.service": "->../masked.service",
    "a.service.requires/other.service": "->/dev/null",
    "notes.txt": "no unit",
  });
  const { units, targets } = await readUnitFolder(directory);
  expect([...units.keys()].sort()).toEqual(
    ["a", "beside", "masked", "w@", "w@1"].map((name) => `${name}.service`),
  );
  expect(units.get("masked.service")).toBe("");
  expect(units.get("a.service")).toMatch(/\/bin\/a[\s\S]*ten[\s\S]*\/bin\/b/);
  expect(pulledIn(units.get("a.service"))).toEqual(["masked.service", "beside.service"]);
  expect(pulledIn(targets.get("multi-user.target"))).toEqual(["w@1.service", "a.service"]);
});

it("follows links as systemd does: aliases, dangling ones, files elsewhere", async () => {
  const elsewhere = await folderOf({
    "far.service": "[Unit]\nRequires=near.service\n[Service]\nExecStart=/bin/far\n",
    "near.service": `[Service]\nExecStart=/bin/near\n${INSTALL}`,
    "unused.service": `[Service]\nExecStart=/bin/unused\n${INSTALL}`,
  });
  const directory = await folderOf({
    "ssh.service": `[Service]\nExecStart=/bin/ssh\n${INSTALL}`,
    "sshd.service": "->ssh.service",
    "sshd.service.d/a.conf": "[Unit]\nDescription=by its other name\n",
    "user.service":
      "[Unit]\nRequires=sshd.service \\\n w@2.service\n[Service]\nExecStart=/bin/user sshd.service\n",
    "w@.service": "[Service]\nExecStart=/bin/w %i\n",
    "gone.service": "->/no/such.service",
    "multi-user.target.wants/sshd.service": "->../ssh.service",
    "multi-user.target.wants/far.service": `->${elsewhere}/far.service`,
    "multi-user.target.wants/lost.service": "->../lost.service",
  });
  const { units, targets, aliases, missing } = await readUnitFolder(directory);
  expect([...units.keys()].sort()).toEqual(
    ["far", "near", "ssh", "user", "w@", "w@2"].map((name) => `${name}.service`),
  );
  expect([...aliases]).toEqual([["sshd.service", "ssh.service"]]);
  expect(missing).toEqual(["gone.service", "lost.service"]);
  expect(units.get("ssh.service")).toContain("by its other name");
  expect(units.get("user.service")).toContain("Requires=ssh.service");
  expect(units.get("user.service")).toContain("/bin/user sshd.service");
  expect(new Set(pulledIn(targets.get("multi-user.target")))).toEqual(
    new Set(["far.service", "lost.service", "ssh.service"]),
  );
});

it("instantiates templates only for referenced instances", async () => {
  const directory = await folderOf({
    "job@.service": "[Unit]\nRequires=job@%i.socket\n[Service]\nExecStart=/bin/job %i\n",
    "job@.timer": "[Timer]\nOnActiveSec=1h\n",
    "job@.socket": "[Socket]\nListenStream=/run/%i\n",
    "timers.target.wants/job@one.timer": "->../job@.timer",
  });
  const { units } = await readUnitFolder(directory);
  expect([...units.keys()].sort()).toEqual(
    [".service", "one.service", "one.socket", "one.timer"].map((end) => `job@${end}`),
  );
});

it("applies type and prefix drop-ins, keeping each file separate", async () => {
  const directory = await folderOf({
    "foo-bar.service": "[Service]\nExecStart=/bin/a\nEnvironment=A=1 \\",
    "service.d/10.conf": "[Unit]\nDescription=of all\n",
    "foo-.service.d/20.conf": "Nice=3\n[Service]\nNice=4\n",
  });
  const { units } = await readUnitFolder(directory);
  expect(units.get("foo-bar.service")).toBe(
    "[Service]\nExecStart=/bin/a\nEnvironment=A=1 \\\n\n[Unit]\nDescription=of all\n\n\n[Service]\nNice=4\n",
  );
});

describe.skipIf(noPerl)("flotilla supervise", () => {
  async function run(
    directory: string,
    { units = [], ...given }: Partial<SuperviseOptions> & { units?: string[] } = {},
  ) {
    const state = await mkdtemp(join(tmpdir(), "flotilla-state-"));
    onTestFinished(() => rm(state, { recursive: true, force: true }));
    const lines: string[] = [];
    const options = { state, untilIdle: false, keep: "0", quiet: false, ...given };
    const ended = supervise(directory, units, options, (line) => lines.push(line));
    // The test checks the rejection later.
    ended.catch(() => {});
    const printed = (line: string | RegExp) =>
      expect.poll(() => lines.join("\n"), { timeout: 10_000 }).toMatch(line);
    return { lines, ended, printed };
  }

  it("starts what is enabled, prints what it writes, rereads on SIGHUP, stops on SIGTERM", async () => {
    const directory = await folderOf({
      "web.service": `[Service]\nExecStart=/bin/sh -c 'trap "echo bye; exit" TERM; echo up; while :; do sleep 0.05; done'\n${INSTALL}`,
      "idle.service": "[Service]\nExecStart=/bin/echo never\n",
    });
    const { printed, ended, lines } = await run(directory);
    await printed(/^web.service sh\[\d+\]: up$/m);
    await writeFile(
      join(directory, "late.service"),
      `[Service]\nExecStart=/bin/sh -c 'echo late; exec sleep 60'\nNoSuchKey=1\n${INSTALL}`,
    );
    process.emit("SIGHUP");
    await printed(/late.service sh\[\d+\]: late/);
    await printed(/late.service:3: warning: .*NoSuchKey/);
    process.emit("SIGTERM");
    await ended;
    expect(lines.join("\n")).toContain("bye");
    expect(lines.join("\n")).not.toContain("never");
  });

  it("stops running units cleanly if SIGTERM arrives during startup", async () => {
    const directory = await folderOf({
      "web.service": `[Service]\nExecStart=/bin/sh -c 'echo up; exec sleep 60'\nExecStop=/bin/echo bye\n${INSTALL}`,
      "long.service": `[Unit]\nAfter=web.service\n[Service]\nType=oneshot\nExecStart=/bin/sh -c 'echo begun; exec sleep 60'\n${INSTALL}`,
    });
    const { printed, ended, lines } = await run(directory);
    await printed(/web.service sh\[\d+\]: up/);
    await printed(/long.service sh\[\d+\]: begun/);
    process.emit("SIGTERM");
    await ended;
    expect(lines.join("\n")).toMatch(/web.service echo\[\d+\]: bye/);
  });

  it("SIGHUP starts new units and does not rerun finished ones", async () => {
    const once = `[Service]\nType=oneshot\nExecStart=/bin/echo`;
    const directory = await folderOf({
      "old.service": `${once} old\n${INSTALL}`,
      "web.service": `[Service]\nExecStart=/bin/sleep 60\n${INSTALL}`,
      "later.service": `${once} later\n`,
    });
    const { printed, ended, lines } = await run(directory);
    await printed(/old.service: Stopped|old.service echo\[\d+\]: old/);
    await printed(/default.target: Started/);
    await writeFile(join(directory, "new.service"), `${once} new\n${INSTALL}`);
    await writeFile(join(directory, "later.service"), `${once} later\n${INSTALL}`);
    process.emit("SIGHUP");
    await printed(/echo\[\d+\]: new/);
    await printed(/echo\[\d+\]: later/);
    process.emit("SIGTERM");
    await ended;
    expect(lines.filter((line) => line.endsWith("]: old"))).toHaveLength(1);
  });

  it("orders units around boot targets", async () => {
    const directory = await folderOf({
      "late.service": `[Service]\nType=oneshot\nExecStart=/bin/echo late\n${INSTALL}`,
      "early.service":
        "[Unit]\nDefaultDependencies=no\nBefore=sysinit.target\n[Service]\nType=oneshot\nExecStart=/bin/sh -c 'sleep 0.5; echo early'\n[Install]\nWantedBy=sysinit.target\n",
      "other-name.service": "->late.service",
    });
    const { ended, lines } = await run(directory, { untilIdle: true });
    await ended;
    const printed = lines.flatMap((line) => /: (early|late)$/.exec(line)?.[1] ?? []);
    expect(printed).toEqual(["early", "late"]);
  });

  it("--until-idle exits when its units finish, with 1 if one failed", async () => {
    const ok = await folderOf({
      "a.service": `[Service]\nType=oneshot\nExecStart=/bin/echo hi\n${INSTALL}`,
    });
    await (await run(ok, { untilIdle: true })).ended;
    const service = "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true\n";
    const stays = await folderOf({
      "a.service": `${service}${INSTALL}`,
      "dev-null.device": "[Unit]\nDescription=always there\n",
    });
    await (await run(stays, { untilIdle: true })).ended;
    const bad = await folderOf({ "a.service": "[Service]\nType=oneshot\nExecStart=/bin/false\n" });
    const { ended } = await run(bad, { untilIdle: true, units: ["a"] });
    await expect(ended).rejects.toMatchObject({ exitCode: 1 });
  });

  it.each([
    ["SuccessAction=exit\nSuccessActionExitStatus=5", "true", 5],
    ["FailureAction=exit", "exit 7", 7],
    ["FailureAction=reboot-force", "exit 7", 133],
  ])("%s exits the supervisor and stops the other units", async (action, script, exitCode) => {
    const directory = await folderOf({
      "a.service": `[Unit]\n${action}\n[Service]\nExecStart=/bin/sh -c '${script}'\n${INSTALL}`,
      "b.service": `[Unit]\nBefore=a.service\n[Service]\nExecStart=/bin/sleep 600\n${INSTALL}`,
    });
    const { ended } = await run(directory);
    await expect(ended).rejects.toMatchObject({ exitCode });
  });

  it("starts named units as on a booted machine", async () => {
    const once = (word: string) => `[Service]\nType=oneshot\nExecStart=/bin/echo ${word}\n`;
    const directory = await folderOf({
      "sysinit.target": "[Unit]\nDescription=of a boot\n",
      "sysinit.target.wants/clean.service": "->../clean.service",
      "clean.service": `[Unit]\nDefaultDependencies=no\n${once("clean")}`,
      "web.service": `[Unit]\nWants=near.service\nAfter=near.service\n${once("web")}`,
      "near.service": once("near"),
      "of@.service": once("%i"),
    });
    const printed = async (units: string[]): Promise<string[]> => {
      const { ended, lines } = await run(directory, { units, untilIdle: true });
      await ended;
      return lines.flatMap((line) => / echo\[\d+\]: (.*)$/.exec(line)?.[1] ?? []);
    };
    expect(await printed(["web.service"])).toEqual(["near", "web"]);
    expect(await printed(["of@one"])).toEqual(["one"]);
    expect(await printed(["default.target"])).toEqual(["clean"]);
    await expect(
      run(directory, { units: ["wep"] }).then(({ ended }) => ended),
    ).rejects.toMatchObject({
      message: `${directory} has no wep.service`,
      hint: `list the available units with: ls ${directory}`,
    });
  });

  it("does not start all of the machine's own units", async () => {
    // There is no such folder: nothing could start.
    await expect((await run("/etc/systemd/system/none")).ended).rejects.toMatchObject({
      hint: expect.stringContaining("flotilla supervise /etc/systemd/system/none UNIT..."),
    });
    const directory = await folderOf({ etc: "->/etc", "systemd/system/a.service": "[Service]\n" });
    expect(() => refuseHostUnits(join(directory, "systemd/system"))).not.toThrow();
    if (existsSync("/etc/systemd")) {
      expect(() => refuseHostUnits(join(directory, "etc/systemd/"))).toThrow("system units");
    }
  });

  it("reports an unusable state directory or --keep value, with a hint", async () => {
    const directory = await folderOf({ "a.service": `[Service]\nExecStart=/bin/true\n${INSTALL}` });
    const { ended } = await run(directory, { state: join(directory, "a.service") });
    await expect(ended).rejects.toMatchObject({
      message: expect.stringContaining(`cannot use state directory ${directory}/a.service: `),
      hint: expect.stringContaining("--state DIR"),
    });
    const state = await folderOf({ state: "a file, where a folder is to be" });
    await expect((await run(directory, { state })).ended).rejects.toMatchObject({
      message: expect.stringContaining(`cannot use state directory ${state}: `),
    });
    const { ended: unclear } = await run(directory, { keep: "long" });
    await expect(unclear).rejects.toMatchObject({ message: expect.stringContaining("--keep") });
  });

  it("reports an empty or missing unit directory", async () => {
    await expect((await run(await folderOf({}))).ended).rejects.toMatchObject({
      message: expect.stringContaining("no unit files"),
    });
    await expect((await run("/no/such/folder")).ended).rejects.toMatchObject({
      hint: expect.stringContaining("give a directory"),
    });
  });
});

describe.skipIf(noPerl)("flotilla-init", () => {
  it("--help tells what it does, on standard output", () => {
    // Perl complains of a language that the machine does not have.
    const options = { encoding: "utf8", env: { ...process.env, LC_ALL: "C" } } as const;
    const { status, stdout, stderr } = spawnSync(INIT, ["--help"], options);
    expect({ status, stderr }).toEqual({ status: 0, stderr: "" });
    expect(stdout).toMatch(/^usage: flotilla-init COMMAND/);
    expect(spawnSync(INIT).status).toBe(2);
    expect(spawnSync(INIT, ["/no/such"], options).stderr).toBe(
      "flotilla-init: /no/such: No such file or directory\n",
    );
  });

  it("exits with its command's status and forwards signals", async () => {
    expect(spawnSync(INIT, ["sh", "-c", "exit 7"]).status).toBe(7);
    expect(spawnSync(INIT, ["/no/such/program"]).status).toBe(127);
    const script = "trap 'exit 9' TERM; echo ready; while :; do sleep 0.05; done";
    const init = spawn(INIT, ["sh", "-c", script], { stdio: ["ignore", "pipe", "inherit"] });
    await once(init.stdout, "data");
    init.kill("SIGTERM");
    expect((await once(init, "exit"))[0]).toBe(9);
  });

  it.skipIf(!canMount)("reaps orphans as PID 1", () => {
    // An orphan stays a zombie unless it is reaped. Only PID 1 and the command should remain.
    const script =
      "(sleep 0.1 &); for i in $(seq 100); do set -- /proc/[0-9]*; [ $# = 2 ] && break; sleep 0.1; done; echo $#";
    const { stdout } = spawnSync("unshare", [
      "--pid",
      "--fork",
      "--mount-proc",
      INIT,
      "sh",
      "-c",
      script,
    ]);
    expect(stdout.toString().trim()).toBe("2");
  });
});

it("refuses a container", async () => {
  const directory = await folderOf({
    "web.container": "[Container]\nImage=localhost/web\n",
    "a.service": "[Service]\nExecStart=/bin/true",
  });
  await expect(supervise(directory, ["web"], {} as never, () => {})).rejects.toThrow(
    "web.container: flotilla supervise does not run container images",
  );
});
