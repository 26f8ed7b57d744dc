// Fixed scenarios for pods, profiles and schedules. Each has broken a promise in a release.
import type { Scenario, Step } from "./scenario.js";
import { edit, fail, job, run, server, situation, succeed, wait } from "./situations.js";

const BAD = { setting: 2, fault: "crash" };
const site = { host: "shop.example.com" };
/** It exits permanently if it starts before the database serves. */
const dbClient = { dependsOn: { db: "healthy" }, uses: "db", seconds: 1 };

/** Deploys an edit with a checkpoint, rolls it back with the data, and undoes that. */
const thereAndBack = (...edits: Step[]): Step[] => [
  ...edits,
  succeed("compose up --checkpoint --remove-orphans"),
  wait(5),
  succeed("compose rollback --data --yes 1"),
  wait(5),
  succeed("compose rollback --data --yes 2"),
  wait(5),
];

export const POD_SITUATIONS: Record<string, Scenario> = {
  "a sidecar is added while the migration fails": situation(
    {
      migrate: job(),
      web: server({ dependsOn: { migrate: "completed_successfully" } }),
      side: server({ joins: "web", isRemoved: true }),
    },
    [
      edit("side", { isRemoved: false }),
      edit("migrate", { setting: 2, fault: "crash" }),
      fail("compose up"),
    ],
  ),
  "a sidecar is removed while its service gets a bad version": situation(
    { web: server(), side: server({ joins: "web" }) },
    [edit("side", { isRemoved: true }), edit("web", BAD), fail("compose up")],
  ),
  "a bad sidecar joins a pod that has a protected route": situation(
    {
      front: server({ routes: [site] }),
      web: server({ routes: [{ ...site, path: "/admin", hasPassword: true }] }),
      other: server({ joins: "web" }),
      side: server(),
    },
    [edit("side", { joins: "web", ...BAD }), fail("compose up")],
  ),
  "a bad sidecar drops its path as it joins a service on another machine": situation(
    { web: server({ data: "host" }), side: server({ data: "host" }) },
    [edit("side", { joins: "web", data: null, ...BAD }), fail("compose up"), wait(20)],
    { machines: 3 },
  ),
  "a pod is split in vain after its migration was removed": situation(
    {
      migrate: job(),
      web: server({ dependsOn: { migrate: "completed_successfully" } }),
      side: server({ joins: "web" }),
    },
    [
      edit("migrate", { isRemoved: true }),
      edit("side", { joins: null }),
      edit("web", BAD),
      fail("compose up --remove-orphans"),
    ],
  ),
  "a service that hangs after it has left its pod is killed": situation(
    { web: server(), side: server({ joins: "web" }) },
    [
      edit("side", { joins: null }),
      edit("web", { setting: 2, fault: "hang" }),
      run("compose up", 8),
      succeed("compose kill web"),
      wait(10),
    ],
  ),
  "a sidecar joins and leaves a service with a path of its machine": situation(
    {
      first: job(),
      db: server({ data: "host", isRemoved: true }),
      side: server({ joins: "db", isRemoved: true }),
      web: server({ replicas: 3, isRemoved: true }),
    },
    [
      // The service's machine becomes the busiest.
      ...["cordon @machine:1", "cordon @machine:2"].map((words) => run(`machine ${words}`)),
      edit("db", { isRemoved: false }),
      edit("web", { isRemoved: false }),
      succeed("compose up"),
      ...["uncordon @machine:1", "uncordon @machine:2"].map((words) => run(`machine ${words}`)),
      edit("side", { isRemoved: false }),
      succeed("compose up"),
      wait(5),
      succeed("compose down db side"),
      edit("side", { isRemoved: true }),
      succeed("compose up"),
      wait(5),
    ],
    { machines: 3 },
  ),
  "a service leaves its pod in an up that names only it": situation(
    { web: server(), db: server({ joins: "web" }), side: server({ joins: "web" }) },
    [
      edit("side", { joins: null }),
      succeed("compose up --no-deps side"),
      succeed("docker restart shop-web-1"),
      succeed("docker restart shop-db-1"),
    ],
  ),
  "a rollback with data takes a service out of its pod": situation(
    { db: server({ data: "plain" }), side: server({ joins: "db", isRemoved: true }) },
    thereAndBack(edit("side", { isRemoved: false })),
  ),
  "a rollback with data takes a service to another pod": situation(
    {
      db: server({ data: "bind" }),
      web: server({ data: "anonymous" }),
      admin: server({ joins: "db" }),
      side: server({ joins: "web" }),
    },
    thereAndBack(edit("side", { joins: "db" })),
  ),
  "a rollback with data takes a completed job and a stopped service into a pod": situation(
    {
      db: server({ data: "plain" }),
      migrate: job({ joins: "db", shares: "db" }),
      side: server({ joins: "db" }),
    },
    [
      succeed("compose stop side"),
      edit("migrate", { joins: null }),
      edit("side", { joins: null }),
      succeed("compose up --checkpoint"),
      succeed("compose stop side"),
      succeed("compose rollback --data --yes 1"),
      wait(5),
    ],
  ),
  "a rollback with data returns a completed job to a pod, stopped": situation(
    {
      db: server({ data: "plain" }),
      tool: job({ joins: "db", shares: "db", profile: "extra" }),
      side: server({
        profile: "extra",
        dependsOn: { tool: "completed_successfully" },
        isRemoved: true,
      }),
    },
    [
      succeed("compose up tool"),
      wait(3),
      succeed("compose stop tool"),
      edit("db", { setting: 2 }),
      succeed("compose up"),
      edit("db", { setting: 3 }),
      succeed("compose up --checkpoint"),
      edit("tool", { joins: null }),
      edit("side", { isRemoved: false }),
      succeed("compose --profile extra up"),
      wait(3),
      succeed("compose rollback --data --yes @checkpoint:0"),
      wait(5),
    ],
  ),
  "a rollback with data joins and splits a pod on one of three machines": situation(
    {
      db: server({ data: "host" }),
      web: server({ data: "plain", dependsOn: { db: "healthy" } }),
      side: server({ joins: "db" }),
    },
    thereAndBack(edit("side", { joins: null })),
    { machines: 3 },
  ),
  "a rollback with data restores a database in a pod, and its client": situation(
    {
      db: server({ data: "plain", seconds: 4 }),
      side: server({ joins: "db" }),
      web: server(dbClient),
    },
    thereAndBack(edit("web", { setting: 2 })),
  ),
  "a rollback with data returns a database to a pod, and restores its client": situation(
    {
      db: server({ data: "plain", seconds: 4 }),
      side: server({ joins: "db" }),
      web: server(dbClient),
    },
    thereAndBack(edit("side", { joins: null })),
    { machines: 3 },
  ),
  "a rollback with data restores a client in a pod, and its database": situation(
    {
      db: server({ data: "plain", seconds: 4 }),
      side: server({ joins: "web" }),
      web: server(dbClient),
    },
    thereAndBack(edit("side", { joins: null })),
  ),
  "a rollback with data restores a slow database, and its clients in and outside a pod": situation(
    {
      db: server({ data: "plain", seconds: 80, startPeriod: "2m" }),
      side: server({ joins: "web" }),
      web: server(dbClient),
      admin: server(dbClient),
    },
    [succeed("compose up --checkpoint"), succeed("compose rollback --data --yes 1"), wait(5)],
  ),
  "a rollback with data restores a pod that ran without its dependency": situation(
    {
      db: server(),
      side: server({ joins: "web" }),
      web: server({ data: "plain", dependsOn: { db: "healthy" } }),
    },
    [
      succeed("compose stop db"),
      succeed("compose up --no-deps --checkpoint web"),
      succeed("compose rollback --data --yes 1"),
      wait(5),
    ],
  ),
  "a service is updated while one that only has to start joins a pod": situation(
    {
      db: server(),
      web: server({ dependsOn: { db: "started" } }),
      side: server({ joins: "db", isRemoved: true }),
    },
    [edit("side", { isRemoved: false }), edit("web", { setting: 2 }), succeed("compose up")],
  ),
  "single services of a pod are started": situation(
    { web: server(), side: server({ joins: "web" }) },
    [
      succeed("compose down"),
      succeed("compose create"),
      succeed("docker start shop-web-1"),
      succeed("compose down"),
      succeed("compose create"),
      succeed("compose start web"),
      succeed("compose start side"),
      succeed("docker restart shop-side-1"),
      succeed("compose -p shop restart web"),
    ],
  ),
  "a project with a schedule is stopped, restarted and killed": situation(
    { web: server(), report: job({ schedule: "@hourly" }) },
    [succeed("compose stop"), succeed("compose restart"), succeed("compose kill")],
  ),
};
