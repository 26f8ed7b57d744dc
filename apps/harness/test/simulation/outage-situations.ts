// Scenarios in which a machine goes silent after an overload has given every lease a TTL of 24 s.
import type { Scenario, Step } from "./scenario.js";
import { server, succeed, wait } from "./situations.js";

const MACHINES = ["m1", "m2", "m3", "m4"];

const service = (type: string, more = "") =>
  `[Service]\nType=${type}\nEnvironment=SECONDS=9999\nExecStart=/bin/sh -c "sleep $SECONDS"\n${more}`;

const UNITS = {
  "web.service": service("simple"),
  "fenced.service": service("simple", "[X-Flotilla]\nWhenCutOff=stop\n"),
  "job.service": service("oneshot", "Restart=on-failure\n"),
};

/** In seconds. The last heartbeat was at most 1.5 s before the outage. */
const AFTER_PROBES = [2, 6];
const AFTER_LEASE = [22.5, 27];
const EARLY = { "web.service": AFTER_PROBES };
const ALL = { ...EARLY, "fenced.service": AFTER_LEASE, "job.service": AFTER_LEASE };

const outage = (kind, machines: string[], seconds: number, moves?): Step => ({
  type: "outage",
  kind,
  machines,
  seconds,
  moves,
});

/** All units run on `home`. The first machine leads the store and the engine. */
function scenarioOf(home: string, ...steps: Step[]): Scenario {
  const others = MACHINES.filter((machine) => machine !== home);
  const paths = Object.keys(UNITS).map((name) => `../units/${name}`);
  return {
    seed: 1,
    machines: MACHINES.length,
    isLocal: false,
    projects: { shop: { services: {}, release: { version: 1 } } },
    units: UNITS,
    steps: [
      ...others.map((machine) => succeed(`machine cordon ${machine}`)),
      // Each late heartbeat doubles the TTL.
      ...[1.7, 3.3, 5].map((seconds) => outage("stall", MACHINES, seconds)),
      succeed(`start --no-block ${paths.join(" ")}`),
      wait(2),
      ...others.map((machine) => succeed(`machine uncordon ${machine}`)),
      ...steps,
    ],
  };
}

/** Gives the scenario a database with a standby, which starts together with the units. */
function withStandby(scenario: Scenario): Scenario {
  const shop = { services: { db: server({ data: "standby" }) }, release: { version: 1 } };
  const isUncordon = ({ line }) => line?.includes("uncordon");
  const steps = scenario.steps.toSpliced(
    scenario.steps.findIndex(isUncordon),
    0,
    succeed("compose up"),
  );
  return { ...scenario, projects: { shop }, steps };
}

export const OUTAGE_SITUATIONS: Record<string, Scenario> = {
  "a standby's primary is partitioned within its long lease": withStandby(
    scenarioOf("m2", wait(10), outage("partition", ["m2"], 12, EARLY)),
  ),
  "a machine with a long lease loses power": scenarioOf("m2", outage("power", ["m2"], 30, ALL)),
  "the leader loses power with a long lease": scenarioOf("m1", outage("power", ["m1"], 30, ALL)),
  "a machine with a long lease is partitioned for longer": scenarioOf(
    "m2",
    outage("partition", ["m2"], 30, ALL),
  ),
  "a machine stalls, is partitioned with another and then alone, all within its lease": scenarioOf(
    "m2",
    outage("stall", ["m2"], 12),
    outage("partition", ["m2", "m3"], 12),
    outage("partition", ["m2"], 12, EARLY),
  ),
};
