import { describe, expect, it } from "vitest";
import { SECOND, startWatching } from "../../../test/support/auto-update-world.js";
import { IMAGE } from "../../../test/support/deployment-world.js";
import { folderContainer, folderUnit, timedJob } from "../../../test/support/folder-units.js";
import { resolveUnit } from "../../state/units/unit-resolver.js";
import { warnOfIdleSelection } from "./folders.js";

const SELECTED = "AutoUpdate=registry";
const web = (lines: string) => folderContainer("web", `HealthCmd=true\n${lines}`);

async function start(services, schedule?: string) {
  const world = await startWatching(services);
  if (schedule) await world.put("autoUpdateSettings", "cluster", { schedule });
  await world.step();
  world.registry.digest = SECOND;
  return world;
}

describe("a folder's container", () => {
  it.for([
    ["with AutoUpdate=registry is updated", [web(SELECTED)], SECOND],
    ["with Podman's label is updated", [web("Label=io.containers.autoupdate=registry")], SECOND],
    [
      "with a check in [X-Health] is updated",
      [folderContainer("web", `${SELECTED}\n[X-Health]\nExec=/bin/true`)],
      SECOND,
    ],
    ["is updated with a timer's job", [web(SELECTED), ...timedJob("dump", SELECTED)], SECOND],
    ["without the key is left alone", [web("")], IMAGE],
    ["with AutoUpdate=local is left alone", [web("AutoUpdate=local")], IMAGE],
  ])("%s", async ([, services, digest]) => {
    const world = await start(services, "hourly");
    await world.nextHour();
    expect([world.digests(), world.findings()]).toEqual([new Set([digest]), []]);
  });

  it("is not checked while automatic updates are off", async () => {
    const world = await start([web(SELECTED)]);
    await world.nextHour();
    expect([world.digests(), world.registry.checks]).toEqual([new Set([IMAGE]), 0]);
  });

  it("is only reported if its image would reach one without the key", async () => {
    const world = await start([web(SELECTED), ...timedJob("dump")], "hourly");
    await world.nextHour();
    expect(world.digests()).toEqual(new Set([IMAGE]));
    expect(world.findings()[0].what).toContain(
      "dump would get it too, without AutoUpdate=registry",
    );
  });

  describe("with data", () => {
    const db = folderContainer(
      "db",
      `HealthCmd=true\n${SELECTED}\nNetwork=shop\nVolume=shop_uploads:/data`,
    );
    const client = "[Unit]\nRequires=db.service\nAfter=db.service\n";
    const app = folderUnit("app.service", `${client}[Container]\nImage=localhost/base\nPull=never`);

    it("stops before its checkpoint with the units that require it, and they start again", async () => {
      const world = await start([db, app], "hourly");
      await world.nextHour();
      expect(world.digests()).toEqual(new Set([SECOND]));
      expect(world.events.filter((event) => event.includes("app"))).toEqual([
        "stop app",
        "start app v1",
        "up app v1",
      ]);
    });

    it.for([
      ["its target", [folderUnit("shop.target", "[Unit]\nWants=db.service")], "data were restored"],
      ["a timer's job", timedJob("dump", `${SELECTED}\nVolume=shop_uploads:/data`), "dump could"],
    ])("fails beside %s", async ([, others, result]) => {
      const world = await start([db, ...others], "hourly");
      await world.nextHour(world.failing(SECOND, "db.service"));
      expect(world.findings()[0].what).toContain(result);
    });
  });
});

it.for([
  ["updates are off", web(SELECTED).content, undefined, /no effect yet: automatic updates are off/],
  ["they are on", web(SELECTED).content, "daily", /^$/],
  ["it has no tag", web(`${SELECTED}\nImage=localhost/base`).content, "daily", /not a tag/],
  [
    "it has no folder",
    `[Container]\nImage=a.example/b\n${SELECTED}\n`,
    "daily",
    /outside a folder/,
  ],
] as const)("says if the key has no effect: %s", async ([, content, schedule, expected]) => {
  const { view } = await start([web("")], schedule);
  const warnings: string[] = [];
  const resolver = async (request) => warnOfIdleSelection(request, view) ?? {};
  await resolveUnit([resolver], "web.service", content, (line) => warnings.push(line));
  expect(warnings.join("\n")).toMatch(expected);
});
