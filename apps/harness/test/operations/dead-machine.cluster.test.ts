import { expect, it } from "vitest";
import { FlotillaCluster, waitFor } from "../../src/index.js";
import { cli } from "../run.js";
import { LONG_LEASES, temporaryDirectory, untilFinished } from "../support.js";
import { activeState, doctorClears, doctorNames, storeOf } from "./support.js";

const UNIT = "talker.service";
const CONTENT = '[Service]\nExecStart=/bin/sh -c "echo hello from %H; exec sleep 1000"\n';

it("keeps a dead worker listed, explains the move, and reaches the earlier journal", async () => {
  const directory = temporaryDirectory();
  const managers = untilFinished(
    await FlotillaCluster.start({ directory, members: 1, flags: [LONG_LEASES] }),
  );
  const workers = untilFinished(
    await FlotillaCluster.create({
      directory: temporaryDirectory(),
      members: 2,
      store: storeOf({ endpoints: managers.clientUrls }),
      flags: ["--engine=false", "--machine-ttl=5"],
    }),
  );
  const [{ api, socket }, worker] = [managers.members[0]!, workers.members[1]!];
  const flotilla = cli([socket]);
  const greetings = async (...args: string[]) =>
    (await flotilla("journal", UNIT, ...args)).stdout.match(/(?<=hello from )\w+/g);
  worker.start();
  await worker.ready();
  const [manager, id] = [(await api.cluster()).machine, await worker.machineId()];
  await api.setAvailability(manager, { availability: "cordoned" });
  await api.put(UNIT, { content: CONTENT, desired: "launched" });
  await waitFor("the first line", () => greetings());
  await api.setAvailability(manager, { availability: "active" });
  expect((await flotilla("machine", "remove", "n2")).stderr).toContain("it is running");

  await worker.kill();
  expect((await doctorNames(api, "machine-down", "n2")).hint).toContain("machine remove n2");
  expect((await activeState(api, UNIT)).machine).toBe(manager);
  const [list, explanation, journal] = await Promise.all([
    flotilla("machine", "ls"),
    flotilla("explain", UNIT),
    flotilla("journal", UNIT),
  ]);
  expect(list.stdout).toMatch(/\nn1\s+up\s.*\nn2\s+down\s/);
  expect(explanation.stdout).toMatch(/\nIt left n2 on .* because the machine went down\n/);
  expect(journal.stderr).toContain("are on n2, which is down");

  worker.start(LONG_LEASES);
  await worker.ready();
  await doctorClears(api, "machine-down");
  await expect.poll(() => greetings("--lines=all"), { timeout: 60_000 }).toEqual(["n2", "n1"]);
  const last = [];
  for await (const { machine } of api.journal(UNIT, { lines: 1 })) last.push(machine);
  expect(last).toEqual([manager]);

  // A follower gets both machines' lines once, and follows the unit back.
  const followed = [];
  for await (const { message } of api.journal(UNIT, { follow: true })) {
    if (!message.startsWith("hello")) continue;
    if (followed.push(message.slice(-2)) === 3) break;
    if (followed.length === 2) await api.setAvailability(manager, { availability: "draining" });
  }
  expect(followed).toEqual(["n2", "n1", "n2"]);
  await flotilla("unload", UNIT);
  expect(await greetings("--lines=all")).toEqual(["n2", "n1", "n2"]);
  const { departures } = await api.explain(UNIT);
  expect(departures.map(({ cause }) => cause)).toEqual(["unload", "drain", "machine-down"]);

  await worker.stop();
  await waitFor("the time", async () => (await api.downMachines())[0]?.since);
  expect(await api.downMachines()).toMatchObject([{ id, name: "n2" }]);
  expect((await flotilla("machine", "remove", "n2")).stdout).toBe("Machine n2 is removed\n");
  expect(await api.downMachines()).toEqual([]);
});
