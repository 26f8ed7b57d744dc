import { execFile, execFileSync } from "node:child_process";
import * as fs from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { open, privateKey, scratch } from "../../test/releases.js";
import { writeRelease } from "../index.js";
import { installFirstSlot, OsSlots } from "./index.js";

const WATCHDOG = join(import.meta.dirname, "../../launcher/trial-watchdog");
const LIMITS = { aliveMs: 600_000, totalMs: 900_000 };

function payloadOf(version: string, files = {}): string {
  const top = join(scratch(), "payload");
  fs.mkdirSync(top);
  const all = {
    linux: `MZ ${version}`,
    initrd: "i",
    options: "quiet\n",
    system: version,
    ...files,
  };
  for (const [name, text] of Object.entries(all)) fs.writeFileSync(join(top, name), text);
  return top;
}

async function releaseFile(version: string, files = {}): Promise<string> {
  const top = payloadOf(version, files);
  const [payload, output] = [`${top}.tar.gz`, `${top}.release`];
  execFileSync("tar", ["-czf", payload, "-C", join(top, ".."), "payload"]);
  const system = { architecture: "amd64", kind: "os", format: 1 };
  await writeRelease({ ...system, version, payload, output, privateKey });
  return output;
}

/** A disk in a directory. `boot` chooses and counts an entry as systemd-boot does. */
async function machine() {
  const root = scratch();
  const [boot, runtime, unpacked] = ["boot", "run", "unpacked"].map((name) => join(root, name));
  const partitions = { a: join(root, "a"), b: join(root, "b") };
  for (const path of Object.values(partitions)) fs.writeFileSync(path, "1.0.0".padEnd(64));
  await installFirstSlot(boot, payloadOf("1.0.0"), { id: "first", version: "1.0.0", format: 1 });
  const entry = (name) => join(boot, "loader/entries", name);
  const self = {
    slots: undefined as OsSlots,
    commandLine: "",
    unpacked,
    entries: () => fs.readdirSync(entry("")).sort(),
    /** Returns the content of the kernel and the system that were started. */
    boot(chosen?: string) {
      const name =
        chosen ??
        self
          .entries()
          .filter((one) => !one.includes("+0"))
          .sort((x, y) => Number(y.split("-")[1]) - Number(x.split("-")[1]))[0];
      const text = fs.readFileSync(entry(name), "utf8");
      const counted = name.replace(/\+(\d)-?(\d?)/, (_, left, made) => `+${left - 1}-${+made + 1}`);
      fs.renameSync(entry(name), entry(counted));
      fs.rmSync(runtime, { recursive: true, force: true });
      self.commandLine = /^options (.*)/m.exec(text)[1];
      const slot = /flotilla.slot=(.)/.exec(self.commandLine)[1];
      const reboot = async () => {};
      self.slots = new OsSlots({ boot, partitions, slot, runtime, scratch: unpacked, reboot });
      const files = [join(boot, /^linux (.*)/m.exec(text)[1]), partitions[slot]];
      return files.map((path) => fs.readFileSync(path, "utf8").trim()).join(", ");
    },
    async install(version: string) {
      const file = await releaseFile(version);
      await self.slots.stage(await open(file));
      await self.slots.activate(LIMITS);
      return file;
    },
    /** Runs the real watchdog, optionally with other limits, and resolves to its exit code. */
    watch(limits?: string) {
      const line = limits ? self.commandLine.replace("120,600,900", limits) : self.commandLine;
      fs.writeFileSync(join(root, "cmdline"), line);
      return new Promise((resolve) => {
        const args = [boot, runtime, join(root, "cmdline")];
        const child = execFile(WATCHDOG, args, (error) => resolve(error?.code ?? 0));
        onTestFinished(() => void child.kill());
      });
    },
  };
  self.boot();
  return self;
}

const reasons = async ({ slots }) => Object.values((await slots.status()).failed);

it("replaces kernel and system together, and keeps them once they are good", async () => {
  const m = await machine();
  await m.slots.stage(await open(await releaseFile("2.0.0")));
  expect(m.boot()).toBe("MZ 1.0.0, 1.0.0");
  await m.slots.activate(LIMITS);
  expect(await m.slots.status()).toMatchObject({ isTrial: true, running: "current" });
  await expect(m.slots.markGood()).rejects.toMatchObject({ code: "busy" });
  await expect(m.install("3.0.0")).rejects.toMatchObject({ code: "busy" });

  // The last attempt is still a trial.
  expect([m.boot(), m.boot()]).toEqual(["MZ 2.0.0, 2.0.0", "MZ 2.0.0, 2.0.0"]);
  expect(await m.slots.status()).toMatchObject({
    current: { version: "1.0.0" },
    passive: { version: "2.0.0" },
    isTrial: true,
    running: "passive",
  });
  const watchdog = m.watch();
  await m.slots.markGood();
  expect(await watchdog).toBe(0);
  expect(m.boot()).toBe("MZ 2.0.0, 2.0.0");
  expect(m.commandLine).toBe("flotilla.slot=b quiet");
  expect(await m.slots.status()).toMatchObject({ current: { version: "2.0.0" }, isTrial: false });

  // A return to the previous release needs no download.
  await m.slots.activate(LIMITS);
  expect(m.entries()).toEqual(["flotilla-2-b.conf", "flotilla-3-a+2.conf"]);
  expect(m.boot()).toBe("MZ 1.0.0, 1.0.0");
});

it("refuses a release that has used up its attempts, also after its slot is reused", async () => {
  const m = await machine();
  const file = await m.install("2.0.0");
  expect([m.boot(), m.boot(), m.boot()].at(-1)).toBe("MZ 1.0.0, 1.0.0");
  expect(await reasons(m)).toEqual(["it crashed or hung in each of its 2 boot attempts"]);
  await expect(m.slots.activate(LIMITS)).rejects.toMatchObject({ code: "bad-release" });
  await m.slots.stage(await open(await releaseFile("3.0.0")));
  await expect(m.slots.stage(await open(file))).rejects.toMatchObject({ code: "bad-release" });
});

it("rolls back at once, although attempts are left", async () => {
  const m = await machine();
  await m.install("2.0.0");
  m.boot();
  await m.slots.rollBack("web.service is failed");
  expect(await m.slots.status()).toMatchObject({ isTrial: false, running: "passive" });
  expect(await m.watch()).toBe(1);
  expect(m.boot()).toBe("MZ 1.0.0, 1.0.0");
  expect(await reasons(m)).toEqual(["web.service is failed"]);
});

it("follows a choice in the boot menu, and does not reboot forever", async () => {
  const m = await machine();
  await m.install("2.0.0");
  m.boot("flotilla-1-a.conf");
  expect(await m.slots.status()).toMatchObject({ isTrial: false, running: "current" });
  expect(await reasons(m)).toEqual(["the boot loader chose the previous release"]);

  await m.install("3.0.0");
  m.boot();
  await m.slots.markGood();
  m.boot("flotilla-1-a.conf");
  expect(await m.slots.status()).toMatchObject({ current: { id: "first" }, running: "current" });
  // The other slot's entry is removed before that slot is overwritten.
  await m.slots.stage(await open(await releaseFile("4.0.0")));
  expect(m.boot()).toBe("MZ 1.0.0, 1.0.0");
});

it.each([
  [{ initrd: "" }, "it has no file initrd"],
  [{ linux: "text" }, "its kernel is not an EFI program"],
  [{ system: "x".repeat(65) }, "its system has 65 bytes, and does not fit"],
  [undefined, "does not match its signature"],
])("keeps the passive slot if the payload is unusable: %j", async (files, reason) => {
  const m = await machine();
  await m.slots.stage(await open(await releaseFile("2.0.0")));
  const file = await releaseFile("3.0.0", files);
  if (files === undefined) fs.appendFileSync(file, "x");
  await expect(m.slots.stage(await open(file))).rejects.toThrow(reason);
  expect(fs.existsSync(m.unpacked)).toBe(false);
  await m.slots.activate(LIMITS);
  expect(m.boot()).toBe("MZ 2.0.0, 2.0.0");
});

it.each([
  ["0,0,900", "it did not rejoin the cluster within 0 s"],
  ["900,0,900", "it hung or lost the cluster for 0 s"],
  ["0,900,0", "it was not healthy within 0 s"],
])("has the watchdog roll back with the limits %s", async (limits, reason) => {
  const m = await machine();
  await m.install("2.0.0");
  m.boot();
  const watchdog = m.watch(limits);
  if (reason.includes("hung")) {
    await vi.waitUntil(() => fs.existsSync(join(m.unpacked, "../run")), { timeout: 60_000 });
    m.slots.keepAlive();
  }
  expect(await watchdog).toBe(1);
  await expect(m.slots.markGood()).rejects.toMatchObject({ code: "bad-release" });
  expect(m.boot()).toBe("MZ 1.0.0, 1.0.0");
  expect(await reasons(m)).toEqual([reason]);
});
