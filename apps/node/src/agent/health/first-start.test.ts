import {
  mkdirSync,
  mkdtempSync,
  renameSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { loadUnit, parseUnitFile } from "@flotilla/units";
import { pino } from "pino";
import { expect, it, onTestFinished } from "vitest";
import { FirstStarts } from "./first-starts.js";

const UNIT = "shop-db@1.service";
const CHECKED = "[Container]\nImage=db\nHealthCmd=check\n";
const COMPOSE = "[X-Compose]\nProject=shop\n";
const WITH_DATA = `${CHECKED}Volume=data:/data\n${COMPOSE}`;

/** A machine with one volume. `start` returns the start interval if the start is a first one. */
function machine() {
  const root = mkdtempSync("/tmp/flotilla-first-start-");
  onTestFinished(() => rmSync(root, { recursive: true }));
  const source = join(root, "volume");
  mkdirSync(source);
  const departure = new Map();
  const units = new Map([[UNIT, { modRevision: 5 }]]);
  const open = () =>
    new FirstStarts({
      directory: join(root, "memory"),
      machineId: "here",
      log: pino({ enabled: false }),
      view: { units, records: { departure } },
    });
  let starts = open();
  return {
    source,
    units,
    write(...names) {
      for (const path of names.map((name) => join(source, name))) {
        mkdirSync(dirname(path), { recursive: true });
        writeFileSync(path, "data");
      }
    },
    remove(...names) {
      for (const name of names) rmSync(join(source, name), { recursive: true });
    },
    fill: () => writeFileSync(join(source, "PG_VERSION"), "15"),
    arrive: () => departure.set(UNIT, { modRevision: 9, value: { from: [{ machine: "there" }] } }),
    healthy: () => starts.noteHealthy(UNIT),
    restartDaemon() {
      starts = open();
      return starts.startIntervalMs(UNIT);
    },
    async start({ content = WITH_DATA, digest = "a", config = {} } = {}) {
      const model = loadUnit(UNIT, parseUnitFile(content)).unit;
      const volumes = model.container.volumes.map((one) => ({ ...one, source }));
      const { signal } = new AbortController();
      await starts.prepare({
        name: UNIT,
        model,
        content,
        image: { digest, config },
        volumes,
        signal,
      });
      return starts.startIntervalMs(UNIT);
    },
  };
}

it("a start is a first one until the image has been healthy on the data", async () => {
  const { start, fill, healthy, restartDaemon } = machine();
  expect(await start()).toBe(5_000);
  fill();
  expect(restartDaemon()).toBe(5_000);
  expect(await start()).toBe(5_000);
  await healthy();
  expect(restartDaemon()).toBeUndefined();
  expect(await start()).toBeUndefined();
  expect(await start({ digest: "upgrade" })).toBe(5_000);
  await healthy();
  expect(await start({ digest: "a" })).toBeUndefined();
});

it("data that was deleted is new, and data that was always empty is not", async () => {
  const { start, fill, healthy, source } = machine();
  await start();
  await healthy();
  expect(await start()).toBeUndefined();
  fill();
  await healthy();
  rmSync(join(source, "PG_VERSION"));
  expect(await start()).toBe(5_000);
});

const DATABASE = ["PG_VERSION", "pg_hba.conf", "base/1", "base/2"].map((name) => `pgdata/${name}`);

it.each([[[]], [["server.crt"]]])(
  "an emptied subdirectory is new data, also with %j left",
  async (others) => {
    const { start, write, remove, healthy } = machine();
    await start();
    write(...DATABASE, ...others);
    await healthy();
    expect(await start()).toBeUndefined();
    remove(...DATABASE);
    expect(await start()).toBe(5_000);
  },
);

it("files that a program removes or writes again leave its data the same", async () => {
  const { start, write, remove, healthy, source } = machine();
  await start();
  write("app.db", "app.db-wal", "app.db-shm");
  await healthy();
  remove("app.db-wal", "app.db-shm");
  write("next");
  renameSync(join(source, "next"), join(source, "app.db"));
  expect(await start()).toBeUndefined();
});

it("data that was restored in place is new, also after a failover", async () => {
  const { start, write, remove, healthy, arrive, source } = machine();
  write(...DATABASE);
  arrive();
  expect(await start()).toBeUndefined();
  await healthy();
  remove("pgdata");
  write(...DATABASE);
  for (const name of DATABASE) utimesSync(join(source, name), 1_000, 1_000);
  expect(await start()).toBe(5_000);
  await healthy();
  expect(await start()).toBeUndefined();
});

it("looks for no file behind a symbolic link", async () => {
  const { start, write, healthy, source } = machine();
  await start();
  write(...DATABASE);
  await healthy();
  renameSync(join(source, "pgdata"), join(source, "../outside"));
  symlinkSync("../outside", join(source, "pgdata"));
  expect(await start()).toBe(5_000);
});

it("a failover that brings its volume keeps the early checks, unless the unit has changed", async () => {
  const { start, fill, arrive, units } = machine();
  arrive();
  expect(await start()).toBe(5_000);
  fill();
  expect(await start()).toBeUndefined();
  units.set(UNIT, { modRevision: 10 });
  expect(await start()).toBe(5_000);
});

it.each([
  ["without data", `${CHECKED}${COMPOSE}`],
  ["with a read-only volume", `${CHECKED}Volume=data:/data:ro\n${COMPOSE}`],
  ["with a volume for sockets", `${CHECKED}Volume=sockets:/run/php\n${COMPOSE}`],
  ["with the machine's files", `${CHECKED}Volume=/etc/localtime:/etc/localtime\n${COMPOSE}`],
  ["that is a unit file", `${CHECKED}Volume=data:/data\n`],
])("a service %s keeps the early checks with every image", async (_, content) => {
  expect(await machine().start({ content })).toBeUndefined();
});

it("a VOLUME on a tmpfs is new at every start", async () => {
  const { start, healthy } = machine();
  const unit = {
    content: `${CHECKED}Tmpfs=/data\n${COMPOSE}`,
    config: { Volumes: { "/data": {} } },
  };
  await start(unit);
  await healthy();
  expect(await start(unit)).toBe(5_000);
});

it("takes the start interval from the service, or else from the image", async () => {
  const config = { Healthcheck: { StartInterval: 2e9 } };
  expect(await machine().start({ config })).toBe(2_000);
  const content = `[Container]\nLabel=flotilla.start-interval-ms=300\n${WITH_DATA}`;
  expect(await machine().start({ config, content })).toBe(300);
});
