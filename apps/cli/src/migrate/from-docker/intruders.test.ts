import { mkdirSync, symlinkSync } from "node:fs";
import { Consent } from "@flotilla/client/internal";
import { beforeEach, expect, it, vi } from "vitest";
import { bind, dockerContainer } from "../../../test/docker-container.js";
import { folderWith } from "../../../test/folder.js";
import { startProject, stopProject } from "../cluster/projects.js";
import { resumeDeparture } from "../to-docker/run.js";
import { footprintOf } from "./footprints.js";
import { findIntruders, namesOf } from "./intruders.js";
import { resumeArrival, undoArrival } from "./run.js";

vi.mock("../cluster/projects.js");
vi.mock("../guard/projects.js");
vi.mock("../to-docker/run.js");
vi.mock("../docker/lifecycle.js", async (original) => ({ ...(await original()), retire() {} }));
vi.mock("../verify/addresses.js", () => ({ differingAddresses: async () => [] }));
beforeEach(() => {
  vi.resetAllMocks();
  startProject.mockResolvedValue(undefined);
});

const [BEFORE, STOP, AFTER] = [1, 2, 3].map((hour) => `2026-01-01T0${hour}:00:00Z`);
const stoppedSince = (StartedAt) => ({ Status: "exited", Running: false, StartedAt });

/** A move that has stopped `shop-db`, whose folder the container `samba` shares. */
async function createMove(step) {
  const root = folderWith({});
  mkdirSync(`${root}/db/wal`, { recursive: true });
  symlinkSync("db", `${root}/link`);
  const Mounts = [bind(`${root}/db`, "/db"), { Name: "shop_logs", Source: "", RW: true }];
  const db = dockerContainer("shop/db", { Mounts, State: stoppedSince(BEFORE) });
  const all = [db, dockerContainer("samba", { Mounts: [bind(root, "/share")] })];
  const docker = {
    json: async () => all.map((one) => ({ ...one, Names: [one.Name] })),
    containers: async () => [db],
    container: async (id) => all.find(({ Id }) => Id === id),
    volume: async () => undefined,
  };
  const project = {
    name: "shop",
    containers: [{ id: db.Id, wasRunning: true }],
    footprint: await footprintOf(docker, [db], all),
    images: [],
    definedNetworks: [],
    externalNetworks: [],
  };
  const move = {
    direction: "from-docker",
    step,
    projects: [project],
    lastStarts: { [db.Id]: BEFORE },
    exclusiveSince: STOP,
    networks: [],
    volumes: [],
    managers: [],
    kept: [],
  };
  const journal = { state: { projects: [] }, save() {}, releaseSpace() {}, endMove: vi.fn() };
  const session = {
    docker,
    journal,
    context: { warn: vi.fn(), consent: new Consent() },
    compose: {},
    say() {},
  };
  const start = (name, fields = { Mounts }) => {
    all.push(dockerContainer(name, { Id: `new-${name}`, ...fields }));
    return all.at(-1);
  };
  return { root, session, move, start };
}

it("finds the new containers with a moved name or writable data, and no others", async () => {
  const { root, session, move, start } = await createMove("create");
  const Mounts = [bind(`${root}/db`, "/db")];
  start("shop-db", {});
  start("linked", { Mounts: [bind(`${root}/link/wal`, "/wal")] });
  start("other/volume", { Mounts: [{ Name: "shop_logs", Source: "", RW: true }] });
  start("exited", { Mounts, State: stoppedSince(AFTER) });
  start("old", { Mounts, State: stoppedSince(BEFORE) });
  start("reader", { Mounts: [{ ...Mounts[0], RW: false }] });
  start("monitor", { Mounts: [bind("/", "/host")] });

  const names = namesOf(await findIntruders(session.docker, move));
  expect(names).toEqual(["shop-db", "linked", "other-volume", "exited"]);
});

it("does not start the old containers beside an intruder in an undo", async () => {
  const { session, move, start } = await createMove("create");
  start("second");
  await undoArrival(session, move, ["failed"]);
  const [{ containers }] = resumeDeparture.mock.lastCall[1].projects;
  expect(containers).toEqual([{ id: "shop-db", wasRunning: false }]);
  expect(session.context.warn.mock.lastCall[0]).toContain("docker start shop-db");
});

it("stops Flotilla's side for an intruder after the start, and continues once that has stopped", async () => {
  const { session, move, start } = await createMove("start");
  startProject.mockImplementationOnce(async () => start("second"));
  await expect(resumeArrival(session, move)).rejects.toThrow("Docker has started second");
  expect(stopProject).toHaveBeenCalledWith(session.context, "shop");
  await expect(resumeArrival(session, move)).rejects.toThrow("Docker has started second");
  expect(startProject).toHaveBeenCalledOnce();
  expect(session.journal.endMove).not.toHaveBeenCalled();

  (await session.docker.container("new-second")).State = stoppedSince(AFTER);
  await expect(resumeArrival(session, move)).rejects.toMatchObject({
    consequences: [{ name: "data-in-docker:second" }],
  });
  session.context.consent = new Consent({ accept: ["data-in-docker:second"] });
  await resumeArrival(session, move);
  expect(session.journal.endMove).toHaveBeenCalled();
  expect(resumeDeparture).not.toHaveBeenCalled();
});

it("does not wait for the end of a failing verification", async () => {
  const { session, move, start } = await createMove("verify");
  move.baseline = { direction: "from-docker", containers: [{ name: "shop-db" }], answers: [] };
  session.api = new Proxy({}, { get: () => void start("second") });
  await expect(resumeArrival(session, move)).rejects.toThrow("Docker has started second");
});
