import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { createRequire } from "node:module";
import { connect, createServer } from "node:net";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { watchBusName } from "../src/bus/bus-name.js";
import { startHarness, temporaryDirectory } from "./support/harness.js";

const skip = existsSync("/usr/bin/dbus-daemon")
  ? undefined
  : "needs the Debian package dbus-daemon";
if (skip) console.warn(`skipped: ${skip}`);

const A = "a.service";
const NAME = "org.example.Flotilla";
const LIBRARY = createRequire(import.meta.url).resolve("dbus-native");

/** Takes the name, and gives it up at SIGUSR1 without ending. */
const OWNER = `const bus = require("${LIBRARY}").createClient({ busAddress: process.env.BUS });
  bus.requestName("${NAME}", 0); process.on("SIGUSR1", () => bus.releaseName("${NAME}"));`;

/** A bus of one's own; gives its address. */
async function startBus(): Promise<string> {
  const address = `unix:path=${join(await temporaryDirectory(), "bus")}`;
  const daemon = spawn(
    "dbus-daemon",
    ["--session", "--nofork", "--print-address", "--address", address],
    {
      stdio: ["ignore", "pipe", "ignore"],
    },
  );
  onTestFinished(() => void daemon.kill());
  await once(daemon.stdout, "data");
  return address;
}

describe("Type=dbus", () => {
  it.skipIf(skip)("is started when it has its name, and stops when it gives it up", async () => {
    const address = await startBus();
    const environment = { DBUS_SYSTEM_BUS_ADDRESS: address };
    const { supervisor, states, reached } = await startHarness({ environment });
    const script = OWNER.replaceAll(/\s+/g, " ");
    await supervisor.load(
      A,
      `[Service]\nBusName=${NAME}\nEnvironment=BUS=${address}\nExecStart=:${process.execPath} -e '${script}'\n`,
    );
    expect(await supervisor.start(A)).toBe("done");
    const { mainPid } = (await supervisor.status(A))!;
    process.kill(mainPid, "SIGUSR1");
    await reached(A, ({ sub }) => sub === "dead");
    expect(states(A)).toEqual(["start", "running", "stop-sigterm", "dead"]);
  });

  it.skipIf(skip)("leaves no connection behind where the bus refuses to answer", async () => {
    const bus = (await startBus()).replace("unix:path=", "");
    const path = join(await temporaryDirectory(), "between");
    const gone = new Promise((resolve) => {
      const between = createServer((socket) => {
        const other = connect(bus);
        // Either may go while the other still writes.
        for (const one of [socket, other]) one.on("error", () => {});
        socket.pipe(other).pipe(socket);
        socket.once("close", resolve);
      }).listen(path);
      onTestFinished(() => void between.close());
    });
    await expect.poll(() => existsSync(path)).toBe(true);
    const asked = watchBusName(`unix:path=${path}`, "o'name", String, String);
    await expect(asked).rejects.toThrow("cannot query D-Bus");
    await gone;
  });

  it("fails where no bus is, and says so", async () => {
    const environment = { DBUS_SYSTEM_BUS_ADDRESS: "unix:path=/nowhere/bus" };
    const { supervisor, notes } = await startHarness({ environment });
    await supervisor.load(A, `[Service]\nBusName=${NAME}\nExecStart=/bin/sleep 60\n`);
    expect(await supervisor.start(A)).toBe("failed");
    expect((await supervisor.status(A))?.result).toBe("resources");
    expect((await notes(A)).join("\n")).toContain("there is no D-Bus at /nowhere/bus");
  });
});
