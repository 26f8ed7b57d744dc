import { expect, it } from "vitest";
import { convert, web } from "./support.js";

const withVolume = (settings) =>
  web("volumes: ['data:/a']", `volumes: { data: { name: d, x-flotilla: ${settings} } }`);
const policies = async (text) => (await convert(text)).model("web").flotilla.volumePolicies;
const COMMAND = `pg_dumpall -U "$USER" | sed 's/100%/\\n/'`;

it.each([
  ["{ snapshots: true }", { snapshots: true }],
  ["{ standby: true }", { snapshots: true, standby: { maxLossMs: 10_000 } }],
  ["{ standby: { max-loss: 1m30s } }", { snapshots: true, standby: { maxLossMs: 90_000 } }],
  ["{ max-loss: 20s }", { snapshots: true, standby: { maxLossMs: 20_000 } }],
  ["{ standby: false, max-loss: 20s }", { snapshots: false }],
  ["{ backup: false }", { snapshots: false, backup: "none" }],
  ["{ backup: snapshot }", { snapshots: true, backup: "snapshot" }],
  [
    "{ backup: { method: stop, schedule: '30 2 * * *' } }",
    { snapshots: false, backup: "stop", backupSchedule: "*-*-* 2:30" },
  ],
  [
    `{ backup: { command: ${JSON.stringify(COMMAND).replaceAll("$", "$$$$")} } }`,
    { snapshots: false, backup: "dump", backupCommand: COMMAND },
  ],
])("converts %s", async (settings, policy) => {
  expect(await policies(withVolume(settings))).toEqual([{ volume: "d", ...policy }]);
});

it("writes no line for a volume without settings", async () => {
  expect(await policies(withVolume("{ backup: true }"))).toBeUndefined();
});

it("keeps the order that commit bf76287f gives to policies and uploads", async () => {
  const text = web(
    "volumes: ['./a.sql:/a.sql:ro', 'data:/b', './c.sql:/c.sql:ro']",
    "volumes: { data: { x-flotilla: { standby: true } } }",
  );
  const { content } = (await convert(text, { "a.sql": "a", "c.sql": "c" })).of("web");
  expect(content.match(/^(Config|VolumePolicy)(?==)/gm)).toEqual([
    "Config",
    "VolumePolicy",
    "Config",
  ]);
});

it("converts the settings of a mount of the machine's path", async () => {
  const mount = "{ type: bind, source: /srv/a b, target: /a, x-flotilla: { backup: live } }";
  expect(await policies(web(`volumes: [${mount}]`))).toEqual([
    { volume: "/srv/a b", snapshots: false, backup: "live" },
  ]);
});

it.each([
  [withVolume("{ stand-by: true }"), /:5: volumes\.data\.x-flotilla\.stand-by: unknown key/],
  [withVolume("{ standby: { maxloss: 9s } }"), /standby\.maxloss: unknown key/],
  [withVolume("{ standby: maybe }"), /:5: volumes\.data\.x-flotilla: "maybe" is not a value/],
  [withVolume("{ max-loss: 1s }"), /"1s" is not a value of max-loss/],
  [withVolume("{ max-loss: [1] }"), /max-loss: expected a single value/],
  [withVolume("{ standby: true, snapshots: false }"), /need snapshots/],
  [withVolume("{ backup: dump }"), /need each other/],
  [withVolume("{ backup: copy }"), /not a backup method/],
  [withVolume("{ backup: { schedule: often } }"), /not a valid schedule/],
  [
    web("volumes: [{ type: bind, source: /srv/a, target: /a, x-flotilla: { standby: true } }]"),
    /volumes\[0\]\.x-flotilla: A path of the machine cannot have snapshots/,
  ],
  [
    web("volumes: [{ type: volume, target: /a, x-flotilla: { backup: stop } }]"),
    /holds no data to keep/,
  ],
])("refuses %j", async (text, message) => {
  await expect(convert(text)).rejects.toThrow(message);
});

async function stored(settings: string, options = {}) {
  const all = { backupSettings: "service", ...options };
  const { services, notices } = await convert(withVolume(settings), {}, all);
  return { ...services[0], notices };
}

it.each([
  ["{ backup: false }", { method: "none" }],
  ["{ backup: { method: freeze, before: flush all } }", { method: "freeze", before: "flush all" }],
  [
    "{ backup: { command: dump, schedule: '30 2 * * *' } }",
    { method: "dump", command: "dump", schedule: "*-*-* 2:30" },
  ],
])("keeps %s out of the unit if the cluster stores it", async (settings, setting) => {
  const { content, backups } = await stored(settings);
  expect(content).toBe((await stored("{}")).content);
  expect(backups).toEqual([{ target: "/a", ...setting }]);
});

it("leaves backup settings in a deployed unit that has them", async () => {
  const { unit, content } = await stored("{ backup: live }", {
    backupSettings: "unit",
    deployed: new Map(),
  });
  const again = await stored("{ backup: { method: live, before: flush } }", {
    deployed: new Map([[unit, content]]),
  });
  expect(content).toContain("VolumePolicy=d backup=live");
  expect(again).toMatchObject({ content, backups: [{ target: "/a", before: "flush" }] });
});

it("warns that a unit file alone cannot freeze, and refuses bad settings", async () => {
  const alone = await stored("{ backup: freeze }", { backupSettings: "unsupported" });
  expect([alone.backups, alone.content.includes("VolumePolicy")]).toEqual([undefined, false]);
  expect(JSON.stringify(alone.notices)).toContain("the method freeze and the command before need");
  await expect(stored("{ backup: { before: ' ' } }")).rejects.toThrow("expected a command line");
  await expect(stored("{ backup: { method: freeze, command: x } }")).rejects.toThrow(
    "only the method dump",
  );
  await expect(stored("{ backup: copy }")).rejects.toThrow("not a backup method");
});
