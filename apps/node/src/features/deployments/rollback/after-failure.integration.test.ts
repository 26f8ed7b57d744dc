// A model of the rule that a rollback after a failed `up` removes no version that works.
// SEED=N repeats one sequence, and SEEDS=N runs more.
import { randomUUID } from "node:crypto";
import { renderDefinition } from "@flotilla/units/internal";
import * as fc from "fast-check";
import { expect, it } from "vitest";
import {
  ADMIN,
  AS_AUTO_UPDATE,
  pod,
  service,
  startWorld,
} from "../../../../test/support/deployment-world.js";

/** `app` runs in a pod. */
const NAMES = ["web", "worker", "app"];
const declared = [...NAMES, "vpn"].map((name) => ({ service: name, profiles: [] }));
const STAYS_FAILED = { atOnce: 1, healthyMs: 0, deadlineMs: 60_000, revert: false, surge: false };

const { SEED, SEEDS = 15 } = process.env;
const seeds = SEED ? [Number(SEED)] : Array.from({ length: Number(SEEDS) }, (_, index) => index);

function wanted(name, { version, act = "serve", replicas = 1, ...settings }) {
  const deployed =
    name === "app"
      ? pod({ vpn: { version, act }, app: { version, act } })
      : service(name, { version, act, replicas });
  return { ...deployed, ...settings };
}

/** Returns the commands of a user. They keep `good`, the last version of each service that worked. */
function commandsOf(world, good) {
  let lastVersion = 2;
  const request = (name, options, more = {}) => ({
    action: "up",
    services: [wanted(name, options)],
    declared,
    ...more,
  });
  const bad = () => ({ version: ++lastVersion, act: "fail" });
  const up = (name, options, more) => world.deploy(request(name, options, more));

  async function update(name, more) {
    good[name] = ++lastVersion;
    expect((await up(name, { version: good[name] }, more)).phase).toBe("done");
  }

  const failures = {
    reverted: (name) => up(name, bad()),
    staysFailed: (name) => up(name, { ...bad(), update: STAYS_FAILED }),
    async cancelled(name) {
      const { id } = await world.submit(request(name, bad()));
      await world.tick();
      await world.deployer.cancel("shop", id);
      for (let ticks = 0; ticks < 15; ticks++) await world.tick();
    },
  };
  const repairs = {
    update,
    unchanged: (name) => up(name, { version: good[name] }),
    scale: (name) => up(name, { version: good[name], replicas: 2 }),
    recreate: (name) => up(name, { version: good[name], recreate: "always" }),
  };
  const others = {
    noRecreate: (name) => up(name, { ...bad(), recreate: "never" }),
    restart: (name) => world.deploy({ action: "restart", services: [name] }),
    stop: (name) => world.deploy({ action: "stop", services: [name] }),
    typo: () => world.deployer.prepare("shop", randomUUID(), { failed: true }, ADMIN),
    autoUpdate: (name) => update(name, AS_AUTO_UPDATE),
    async failedAutoUpdate(name) {
      const { revision } = (await world.revisions.known("shop")).at(-1);
      await up(name, bad(), AS_AUTO_UPDATE);
      await world.deploy({ action: "rollback", revision, isUnattended: true });
    },
    async expireRecords(name) {
      for (let count = 0; count < 5; count++) await others.stop(name);
    },
    changeLeader: () => world.changeLeader(),
  };
  return { failures, repairs, others };
}

it.for(seeds)("leaves each service at its last good version (seed %i)", async (seed) => {
  const numbers = await fc.sample(fc.noBias(fc.nat()), { seed, numRuns: 100 });
  const pick = (choices) => choices[numbers.pop() % choices.length];

  const world = await startWorld();
  for (const version of [1, 2]) {
    await world.up(
      NAMES.map((name) => wanted(name, { version })),
      { declared },
    );
  }
  const good = { web: 2, worker: 2, app: 2 };
  const { failures, repairs, others } = commandsOf(world, good);

  const history = [];
  async function runAny(commands, name) {
    const command = pick(Object.keys(commands));
    history.push(`${command} ${name}`);
    await commands[command](name);
  }

  for (let round = 0; round < 2; round++) {
    // One service fails, the user does anything except repair it, and the last deployment fails too.
    const failed = pick(NAMES);
    await runAny(failures, failed);
    for (let left = pick([1, 2, 4, 7]); left > 0; left--) {
      const name = pick(NAMES);
      await runAny({ ...failures, ...others, ...(name !== failed && repairs) }, name);
    }

    await runAny({ ...failures, typo: others.typo }, pick(NAMES));

    // Only a release that has inherited a failed version needs more than a plain rollback.
    const revisions = await world.revisions.known("shop");
    const release = revisions.findLast(({ cause, outcome }) => cause !== "found" && !outcome);
    history.push("rollback");
    await world.deploy({ action: "rollback" }).catch((error) => {
      expect([error.message, release.bad], history.join(", ")).toEqual([
        expect.stringContaining("would undo the release"),
        expect.any(Array),
      ]);
    });
    if (release.bad) {
      await world.up(
        NAMES.map((name) => wanted(name, { version: good[name] })),
        { declared },
      );
      continue;
    }
    const running = NAMES.map((name) => {
      const { definition, containers } = world.reader.unit("shop", `shop-${name}@1.service`);
      return `${name} ${/V=(\d+)/.exec(renderDefinition(definition))[1]} ${containers[0].status}`;
    });
    const expected = NAMES.map((name) => `${name} ${good[name]} healthy`);
    expect(running, history.join(", ")).toEqual(expected);
  }
});
