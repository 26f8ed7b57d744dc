// A rollback renders the units that the revision's first `up` did, apart from the protection that it keeps.

import { expect, it } from "vitest";
import { pod, service, startWorld } from "../../../../test/support/deployment-world.js";
import { digestOf } from "../../../../test/support/image-state.js";
import { randomOf } from "../../../../test/support/random.js";
import { holdController } from "../protection/holds.js";

const SEEDS = process.env.SEED ? [Number(process.env.SEED)] : [1, 3, 4];
const IMAGES = ["1", "2", "3"].map(digestOf);
const NAMES = ["web", "api", "db"];

/** Lines as a user may write them. A transformation must not tidy them up. */
const LINES = [
  "",
  "# a comment\nVolume = /srv/NAME:/srv:ro",
  "Mount=dst=/etc/NAME,src=/etc/NAME,type=bind,readonly",
  'Label="price=5%% \\\n  off"',
  "[Unit]\nDescription=The NAME",
];
const PROTECTIONS = ["", " allow=10.0.0.0/8", " allow=192.168.0.0/16"];
const POLICIES = ["backup=stop", "backup=live"];

/** Returns a random project, and the protection of each service. */
function generate(pick) {
  const protection = new Map(NAMES.map((name) => [name, [pick(PROTECTIONS), pick(POLICIES)]]));
  const options = (name: string) => {
    const [route, policy] = protection.get(name);
    const managed = `[X-Flotilla]\nIngress=NAME.test 80${route}\nVolumePolicy=/data/NAME ${policy}`;
    const lines = `Volume=/data/NAME:/data\n${pick(LINES)}\n${managed}`.replaceAll("NAME", name);
    return { version: pick([1, 2, 3]), lines };
  };
  const single = (name: string) => service(name, { ...options(name), replicas: pick([1, 1, 2]) });

  const front = pick([true, false, false])
    ? [pod({ web: options("web"), api: options("api") })]
    : [single("web"), single("api")];
  return { services: [...front, single("db")], protection };
}

/** Removes the pins that say which container a file continues. They depend on the order of the changes. */
function comparable(files: Record<string, string>): Record<string, string> {
  const entries = Object.entries(files).map(([name, text]) => [
    name,
    text.replaceAll(/^Pin=(?:origin|pod):.*\n/gm, ""),
  ]);
  return Object.fromEntries(entries);
}

/** Applies the stated rule: a route keeps its present protection if it has one, and data its policy. */
function withProtection(files: Record<string, string>, protection) {
  const entries = Object.entries(files).map(([name, text]) => [
    name,
    text
      .replaceAll(/^(Ingress=(\w+)\.test 80)(.*)/gm, (_, route, owner, earlier) => {
        return route + (protection.get(owner)[0] || earlier);
      })
      .replaceAll(/^(VolumePolicy=\/data\/(\w+)) .*/gm, (_, policy, owner) => {
        return `${policy} ${protection.get(owner)[1]}`;
      }),
  ]);
  return Object.fromEntries(entries);
}

it.each(SEEDS)("renders the units of the first up again, with seed %i", async (seed) => {
  const random = randomOf(seed);
  const pick = (list) => list[Math.floor(random() * list.length)];
  const world = await startWorld();
  world.more.controllers = () => [holdController(world)];
  await world.changeLeader();
  for (const digest of IMAGES) await world.put("image", digest, { platforms: [], size: 1 });
  async function deploy(request) {
    const { consequences = [] } = await world.plan(request);
    const accept = consequences.map(({ name }) => name);
    expect(await world.deploy(request, { accept })).toMatchObject({ phase: "done" });
    await world.tick();
  }

  const history = [];
  for (let count = 0; count < 3; count++) {
    const { services, protection } = generate(pick);
    world.tags.base = pick(IMAGES);
    await deploy({ action: "up", services });
    const { revision } = (await world.revisions.known("shop")).at(-1);
    history.push({ revision, protection, files: comparable(world.files()) });
  }

  const kept = pick(history.slice(0, -1));
  await deploy({ action: "rollback", revision: kept.revision });
  expect(comparable(world.files())).toEqual(withProtection(kept.files, history.at(-1).protection));

  const exact = pick(history);
  await deploy({ action: "rollback", revision: exact.revision, revertProtection: true });
  expect(comparable(world.files())).toEqual(exact.files);
});
