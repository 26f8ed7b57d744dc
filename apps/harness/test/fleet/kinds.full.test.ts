import { execFile, execFileSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { basename, join } from "node:path";
import { text } from "node:stream/consumers";
import { promisify } from "node:util";
import { canMount } from "@flotilla/test-support/abilities";
import { unitNameOfPath } from "@flotilla/units";
import { describe, expect, it, onTestFinished } from "vitest";
import { freePorts, PATIENCE, waitFor } from "../../src/index.js";
import { FLEETCTL, Fleet } from "./fleet.js";

const fleet = Fleet.forThisFile({ ttlSeconds: 30 * PATIENCE });

/** Containers rarely have autofs; scripts/in-virtual-machine.sh provides it. */
const HAS_AUTOFS = readFileSync("/proc/filesystems", "utf8").includes("autofs");

/** A unit's line of list-units, once it has this sub state. */
async function untilSub(unit: string, sub: string): Promise<void> {
  await waitFor(`${unit} to be ${sub}`, async () => {
    const lines = await fleet.list("list-units", "unit,sub");
    return lines.some(([name, state]) => name === unit && state === sub);
  });
}

/** Submitted, loaded, started, stopped, and unloaded, as any unit is. */
async function live(file: string, up: string, down = "dead"): Promise<void> {
  const unit = basename(file);
  await fleet.ok("submit", file);
  expect(await fleet.list("list-unit-files", "unit,dstate")).toEqual([[unit, "inactive"]]);
  await fleet.ok("load", unit);
  await untilSub(unit, down);
  await fleet.ok("start", unit);
  await untilSub(unit, up);
  await fleet.ok("stop", unit);
  await untilSub(unit, down);
  await fleet.ok("unload", unit);
  expect(await fleet.list("list-units", "unit")).toEqual([]);
}

describe("every type of unit that fleet took", () => {
  it("targets and slices", async () => {
    await fleet.machines(1);
    await live(fleet.file("all.target", "[Unit]\nDescription=All\n"), "active");
    await fleet.clean();
    await live(fleet.file("web.slice", "[Slice]\nMemoryMax=100M\n"), "active");
  });

  it.skipIf(!canMount)(
    "a slice with Global=yes has the units of every machine that name it",
    async () => {
      const members = await fleet.machines(2);
      const slice = "[Slice]\nTasksMax=50\n[X-Fleet]\nGlobal=true\n";
      await fleet.ok("start", fleet.file("web.slice", slice));
      await fleet.untilActive(2);
      const inside = "Slice=web.slice\n[X-Fleet]\nConflicts=in@*.service\n";
      await fleet.ok(
        "start",
        fleet.unit("in@1.service", inside),
        fleet.unit("in@2.service", inside),
      );
      await fleet.untilActive(4);
      for (const name of ["in@1.service", "in@2.service"]) {
        const [{ mainPid } = { mainPid: 0 }] = await members[0].api.status(name);
        expect(readFileSync(`/proc/${mainPid}/cgroup`, "utf8")).toContain("/web.slice/");
      }
    },
  );

  it.skipIf(!canMount)("mounts and swaps", async () => {
    await fleet.machines(1);
    const where = join(fleet.directory, "mounted");
    const mount = unitNameOfPath(where, "mount");
    await live(fleet.file(mount, "[Mount]\nWhat=tmpfs\nType=tmpfs\n"), "mounted");
    await fleet.clean();
    const what = join(fleet.directory, "swapped");
    writeFileSync(what, Buffer.alloc(2 << 20), { mode: 0o600 });
    execFileSync("mkswap", [what], { stdio: "ignore" });
    await live(fleet.file(unitNameOfPath(what, "swap"), "[Swap]\nPriority=1\n"), "active");
    expect(readFileSync("/proc/swaps", "utf8")).not.toContain(what);
  });

  it.skipIf(!canMount)("automounts, which go where their mounts are", async () => {
    const members = await fleet.machines(3);
    const names = ["a", "b", "c", "d"].map((name) => {
      const where = join(fleet.directory, "automounted", name);
      return { mount: unitNameOfPath(where, "mount"), auto: unitNameOfPath(where, "automount") };
    });
    const mounts = names.map(({ mount }) => fleet.file(mount, "[Mount]\nWhat=tmpfs\nType=tmpfs\n"));
    const automounts = names.map(({ auto }) => fleet.file(auto, "[Automount]\n"));
    await fleet.ok("load", ...mounts);
    await fleet.ok("load", ...automounts);
    const places = new Map(
      (await members[0].api.units()).map(({ name, target }) => [name, target]),
    );
    expect(new Set(places.values()).size).toBe(3);
    for (const { mount, auto } of names) expect(places.get(auto)).toBe(places.get(mount));
    if (HAS_AUTOFS) return;
    const { code, stderr } = await fleet.run("start", basename(automounts[0] ?? ""));
    expect(code).toBe(1);
    expect(stderr).toContain("kernel does not support automounts");
  });

  it.skipIf(!canMount || !HAS_AUTOFS)("an automount mounts on first access", async () => {
    await fleet.machines(1);
    const where = join(fleet.directory, "looked");
    const [mount, auto] = [unitNameOfPath(where, "mount"), unitNameOfPath(where, "automount")];
    await fleet.ok("load", fleet.file(mount, "[Mount]\nWhat=tmpfs\nType=tmpfs\n"));
    await fleet.ok("start", fleet.file(auto, "[Automount]\n"));
    await untilSub(auto, "waiting");
    expect(await fleet.list("list-units", "unit,sub")).toContainEqual([mount, "dead"]);
    // Use a child process: the access blocks until the mount completes.
    await promisify(execFile)("ls", [`${where}/`]);
    await untilSub(mount, "mounted");
    await untilSub(auto, "running");
    await fleet.ok("stop", auto);
    await untilSub(mount, "dead");
  });

  it.skipIf(!existsSync("/dev/shm"))("devices, and what is bound to them", async () => {
    await fleet.machines(1);
    const path = join("/dev/shm", basename(fleet.directory));
    onTestFinished(() => rmSync(path, { force: true }));
    const device = unitNameOfPath(path, "device");
    const bound = `[Unit]\nBindsTo=${device}\nAfter=${device}\n`;
    await fleet.ok("start", "--no-block", fleet.unit("reads.service", bound));
    await fleet.ok("start", "--no-block", fleet.file(device, "[Unit]\nDescription=A device\n"));
    await untilSub("reads.service", "dead");
    writeFileSync(path, "");
    await untilSub("reads.service", "running");
    await untilSub(device, "plugged");
    rmSync(path);
    await untilSub("reads.service", "dead");
  });

  it("a service that a target has started can be restarted and stopped", async () => {
    const [member] = await fleet.machines(1);
    const pidOf = async (name) => (await member.api.status(name))[0].mainPid;
    await fleet.ok("load", fleet.unit("one.service"), fleet.unit("two.service"));
    await fleet.ok("start", fleet.file("all.target", "[Unit]\nWants=one.service two.service\n"));
    for (const name of ["one.service", "two.service"]) await untilSub(name, "running");
    const before = await pidOf("one.service");
    await fleet.ok("restart", "one.service");
    expect([0, before]).not.toContain(await pidOf("one.service"));
    await fleet.ok("stop", "two.service");
    expect(await pidOf("two.service")).toBe(0);
  });

  it("scopes are refused, as systemd has no files of them", async () => {
    await fleet.machines(1);
    const { code, stderr } = await fleet.run("start", fleet.file("a.scope", "[Unit]\n"));
    expect(code).toBe(1);
    expect(stderr).toContain("cannot be loaded from a file");
  });
});

/** Returns what a service sends before it closes the connection. */
async function ask(port: number, question: string): Promise<string> {
  const socket = connect({ host: "127.0.0.1", port });
  socket.end(question);
  return text(socket);
}

it.skipIf(FLEETCTL !== undefined)(
  "a socket with Accept=yes has services made of its template, on its machine",
  async () => {
    const [any] = await fleet.machines(2);
    const [port = 0] = await freePorts(1);
    const service = "[Service]\nStandardInput=socket\nStandardError=journal\n";
    await fleet.ok(
      "submit",
      fleet.file(
        "echo@.service",
        `${service}ExecStart=/bin/sh -c 'echo served >&2; exec /bin/cat'\n`,
      ),
    );
    const socket = `[Socket]\nListenStream=127.0.0.1:${port}\nAccept=yes\n`;
    await fleet.ok("start", fleet.file("echo.socket", socket));
    await untilSub("echo.socket", "listening");
    expect(await ask(port, "one")).toBe("one");
    expect(await ask(port, "two")).toBe("two");
    expect(await fleet.ok("journal", "echo@.service")).toContain("served");
    // The instances are local to the machine.
    expect((await fleet.list("list-units", "unit")).flat()).toEqual(["echo.socket"]);

    const open = connect({ host: "127.0.0.1", port });
    onTestFinished(() => void open.destroy());
    const answer = async (question: string): Promise<string> => {
      open.write(question);
      const [data] = (await once(open, "data")) as [Buffer];
      return data.toString();
    };
    expect(await answer("three")).toBe("three");
    const [{ machine } = { machine: "" }] = (await any.api.states()) ?? [];
    const member = await fleet.byMachine(machine);
    await member.kill();
    expect(await answer("four")).toBe("four");
    member.start();
    await member.ready();
    expect(await answer("five")).toBe("five");
    expect(await ask(port, "six")).toBe("six");
    const ended = once(open, "close");
    open.resume();
    await fleet.ok("destroy", "echo.socket");
    await ended;
  },
);
