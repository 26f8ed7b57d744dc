import { connect } from "@flotilla/kv/client";
import { expect, it } from "vitest";
import { FlotillaCluster, waitFor } from "../../src/index.js";
import { doctorNames } from "../operations/support.js";
import { LONG_LEASES, temporaryDirectory, untilFinished } from "../support.js";

const SLEEP = "[Service]\nExecStart=/bin/sleep 9999\n";

/** Records as a newer version might write them, by the unit that they concern. */
const NEWER = {
  "state.service": ["desired", (record) => ({ ...record, state: "suspended" })],
  "format.service": ["units", (record) => ({ ...record, format: 2 })],
  "place.service": ["schedule", () => ({ machines: ["a", "b"] })],
  "syntax.service": ["units", () => ({ content: "[Service]\nWasm=app\n", hash: "0".repeat(40) })],
  "global.service": ["desired", () => "not a record"],
};

it("keeps units running whose records it cannot read, and keeps unknown fields", async () => {
  const options = { directory: temporaryDirectory(), members: 1, flags: [LONG_LEASES] };
  const cluster = untilFinished(await FlotillaCluster.start(options));
  const [member] = cluster.members;
  const { api } = member;
  const store = untilFinished(connect({ endpoints: [member.clientUrl] }));
  const read = async (key) => JSON.parse(Buffer.from((await store.get(key)).value).toString());
  const change = async (key, edit) => store.put(key, JSON.stringify(edit(await read(key))));
  const pids = async () => {
    const states = (await api.states()).filter(({ active }) => active === "active");
    return Object.fromEntries(states.map(({ name, mainPid }) => [name, mainPid]));
  };
  const start = async (name, more = "") => {
    await api.put(name, { content: SLEEP + more, desired: "launched" });
    await waitFor(`${name} to run`, async () => name in (await pids()));
  };

  for (const name of Object.keys(NEWER)) {
    await start(name, name === "global.service" ? "[X-Fleet]\nGlobal=yes\n" : "");
  }
  await start("sidekick.service", "[X-Fleet]\nMachineOf=format.service\n");
  const before = await pids();
  expect(Object.values(before).every((pid) => pid > 0)).toBe(true);
  for (const [name, [folder, edit]] of Object.entries(NEWER)) {
    await change(`/flotilla/${folder}/${name}`, edit);
  }

  // Once a later unit runs, the engine and the agent have both acted on those records.
  await start("first-marker.service");
  expect(await pids()).toMatchObject(before);
  await member.process.signal("SIGUSR2");
  await member.process.exited;
  await cluster.startAll();
  await start("second-marker.service");
  expect(await pids()).toMatchObject(before);

  await expect(api.put("state.service", { desired: "inactive" })).rejects.toThrow(
    "cannot read the record desired/state.service",
  );
  expect((await api.explain("state.service")).reason).toContain("newer version");
  await doctorNames(api, "unreadable-record");
  await api.destroy("format.service");
  await waitFor("the destroyed unit to stop", async () => !("format.service" in (await pids())));

  const key = "/flotilla/desired/first-marker.service";
  await change(key, (record) => ({ ...record, future: { a: 1 } }));
  await api.put("first-marker.service", { desired: "loaded" });
  await api.put("first-marker.service", { desired: "launched" });
  expect(await read(key)).toMatchObject({ state: "launched", future: { a: 1 } });
});
