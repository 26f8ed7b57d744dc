import { describe, expect, it } from "vitest";
import { parse } from "yaml";
import { formatProject, loadProject } from "../../src/index.js";
import { convert, load, web } from "./support.js";

const job = (triggers: string, keys = "") =>
  `services: { db: { image: db } }\njobs:\n  tidy: { image: tidy, triggers: ${triggers}, ${keys} }\n`;

describe("jobs", () => {
  it("gives a manual job no container", async () => {
    const { of } = await convert(job("{ manual: true }", "depends_on: [db]"));
    expect(of("tidy")).toMatchObject({ mode: "job", instances: [] });
    expect(of("tidy").timer).toBeUndefined();
  });

  it("schedules in UTC, and catches up once, by default", async () => {
    const { of } = await convert(job('{ schedule: ["30 2 * * *"] }'));
    expect(of("tidy")).toMatchObject({ mode: "job", instances: ["shop-tidy@1.service"] });
    expect(of("tidy").timer.content).toContain("OnCalendar=*-*-* 2:30 UTC\nPersistent=true\n");
  });

  it("applies a time zone to both days of a schedule, and skips missed times", async () => {
    const schedule = '{ cron: "0 4 1 * 1", timezone: Asia/Tokyo, missed_fires: skip }';
    const { content } = (await convert(job(`{ schedule: [${schedule}] }`))).of("tidy").timer;
    expect(content.match(/^OnCalendar=.* Asia\/Tokyo$/gm)).toHaveLength(2);
    expect(content).not.toContain("Persistent");
  });

  it.each([
    ['[{ cron: "@daily", concurrency: queue }]', 'schedule[0].concurrency: "queue" is not'],
    ['[{ cron: "@daily", timezone: Mars/Base }]', "schedule[0].timezone:"],
    ['["@daily", "61 * * * *"]', 'schedule[1]: "61 * * * *" is not a valid schedule'],
    ['["@daily", { cron: "@hourly", missed_fires: skip }]', "schedule[1].missed_fires:"],
  ])("refuses the schedule %s at its key", async (schedule, message) => {
    const converting = convert(job(`{ schedule: ${schedule} }`));
    await expect(converting).rejects.toThrow(`jobs.tidy.triggers.${message}`);
  });

  it.each([
    ["jobs: { a: { image: a } }", "jobs.a has no triggers"],
    [job("{}"), "jobs.tidy.triggers is empty"],
    [job("{ manual: true }", "restart: always"), 'unknown key "restart" in jobs.tidy'],
    [job("{ manual: true }").replace("db:", "tidy:"), "jobs.tidy is also a service"],
    [
      job("{ manual: true }").replace("image: db", "image: db, depends_on: [tidy]"),
      "services.db cannot depend on the job tidy",
    ],
    [
      `${job('{ schedule: ["@daily"] }', "depends_on: [first]")}  first: { image: a, triggers: { manual: true } }`,
      "jobs.tidy cannot depend on the job first",
    ],
  ])("does not load %j", async (file, message) => {
    await expect(load(file)).rejects.toThrow(message);
  });

  it("extends another job, follows profiles, and keeps the volumes that only a job uses", async () => {
    const { services, disabledServices, volumes } = await load(`
jobs:
  base: { image: a, volumes: ["dumps:/out"], triggers: { manual: true }, profiles: [tools] }
  dump: { extends: base, profiles: !reset [], build: ., environment: [TOKEN] }
volumes: { dumps: {} }`);
    expect(services["dump"]).toMatchObject({
      image: "a",
      build: { context: "/app" },
      environment: { TOKEN: "from-the-environment" },
    });
    expect([disabledServices, Object.keys(volumes)]).toEqual([["base"], ["dumps"]]);
  });
});

describe("pre_start", () => {
  const FILE = web(
    `user: app
hostname: shop
restart: always
ports: ["80:80"]
environment: { A: service, B: service, SECRET: $TOKEN }
volumes: ["data:/data", "cache:/cache"]
networks: { default: { aliases: [www] } }
depends_on: { db: { condition: service_healthy, restart: true } }
x-flotilla: { machine: n1, ingress: shop.example.com }
pre_start:
  - { image: busybox, user: root, command: chown app /data, volumes: ["data:/cache:ro"] }
  - { command: migrate, environment: { B: hook } }`,
    "  db: { image: db }\nvolumes: { data: {}, cache: {} }",
  );

  it("runs the hooks in order, between the service's dependencies and the service", async () => {
    const { services } = await convert(FILE);
    const rows = services.map(({ service, mode, dependencies }) => [
      `${service} ${mode}`,
      ...dependencies.map((one) => `${one.service} ${one.state}${one.restart ? " restart" : ""}`),
    ]);
    expect(rows).toEqual([
      ["db replicated"],
      ["web-pre_start-0 job", "db healthy"],
      ["web-pre_start-1 job", "db healthy", "web-pre_start-0 completed restart"],
      ["web replicated", "db healthy restart", "web-pre_start-1 completed restart"],
    ]);
  });

  it("gives a hook its service's container, below its own keys", async () => {
    const { model, of } = await convert(FILE, {}, { privateVariables: "secret" });
    expect(model("web-pre_start-0").container).toMatchObject({
      image: "busybox",
      volumes: [
        { name: "shop_data", destination: "/data" },
        { name: "shop_data", destination: "/cache", readOnly: true },
      ],
    });
    expect(of("web-pre_start-0").content).toContain("User=root\n");
    const { content } = of("web-pre_start-1");
    for (const part of ["Image=localhost/web", "User=app", "A=service", "B=hook", "n1"]) {
      expect(content).toContain(part);
    }
    expect(content).not.toContain("from-the-environment");
  });

  it("gives a hook none of its service's names, ports, routes or restarts", async () => {
    const { content } = (await convert(FILE)).of("web-pre_start-1");
    expect(content).not.toMatch(/alias|PublishPort|Ingress|^Restart=/im);
  });

  it("leaves a volume's dump to the service", async () => {
    const settings = "{ snapshots: true, backup: { method: dump, command: pg_dumpall } }";
    const volumes = `volumes: { data: { x-flotilla: ${settings} } }`;
    const { of } = await convert(web('volumes: ["data:/data"]\npre_start: [{}]', volumes));
    expect(of("web").content).toContain("backup-command=pg_dumpall");
    expect(of("web-pre_start-0").content).toContain("VolumePolicy=shop_data snapshots=true\n");
  });

  it("uses the image that the service builds", async () => {
    const { of } = await convert("services: { web: { build: ., pre_start: [{ command: a }] } }");
    expect(of("web-pre_start-0").image).toEqual(of("web").image);
  });

  it("runs a hook once for all replicas, and not for none", async () => {
    const [three, none] = await Promise.all(
      [3, 0].map((scale) => convert(web(`scale: ${scale}\npre_start: [{ command: a }]`))),
    );
    expect(three.of("web-pre_start-0").instances).toHaveLength(1);
    expect(none.of("web-pre_start-0").instances).toEqual([]);
    expect(none.of("web").content).toContain("WaitFor=shop-web-pre_start-0@.service completed");
  });

  it.each([
    ["pre_start: [{ per_replica: true }]", "web.pre_start[0].per_replica: not supported"],
    ["pre_start: [{ uts: host }]", "web.pre_start[0].uts: not supported"],
    ["pre_start: [{}]\ndeploy: { mode: global }", "web.pre_start: a hook runs on one machine"],
    ["pre_start: [{}]\nvolumes: [/data]", "web.volumes[0]: a pre_start hook cannot share"],
    ['pre_start: [{ ports: ["80"] }]', 'unknown key "ports" in services.web.pre_start[0]'],
    ["pre_start: [null]", "services.web.pre_start[0] has no value"],
  ])("refuses %j", async (keys, message) => {
    await expect(convert(web(keys))).rejects.toThrow(message);
  });

  it("selects the hooks with their service", async () => {
    const stdin = ReadableStream.from([FILE]);
    const { services } = await loadProject({ cwd: "/app", files: ["-"], stdin, services: ["web"] });
    expect(Object.keys(services)).toEqual(["db", "web", "web-pre_start-0", "web-pre_start-1"]);
  });
});

it("prints jobs and hooks as a file that loads to the same units", async () => {
  const jobs =
    'jobs: { a: { image: a, triggers: { manual: true } }, b: { image: b, triggers: { schedule: ["@daily"] } } }';
  const file = web("pre_start: [{ command: a, cap_add: [CHOWN] }]", jobs);
  const printed = formatProject(await load(file), "yaml");
  const { services, jobs: printedJobs } = parse(printed);
  expect([Object.keys(services), Object.keys(printedJobs)]).toEqual([["web"], ["a", "b"]]);
  const unitsOf = async (text: string) => (await convert(text)).services;
  expect(await unitsOf(printed)).toEqual(await unitsOf(file));
});
