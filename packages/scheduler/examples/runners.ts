import { type Job, plan } from "@flotilla/scheduler";

const GIB = 2 ** 30;
const machines = [
  { id: "small", capacity: { cpu: 2000, memory: 4 * GIB } }, // cpu is in thousandths
  { id: "large", capacity: { cpu: 4000, memory: 16 * GIB } },
];
const units: Job[] = [
  { name: "lint", requests: { cpu: 500 } },
  { name: "nightly", requests: { cpu: 4000, memory: 8 * GIB } },
  { name: "release", requests: { cpu: 3000 }, priority: 80 }, // the default is 50
];
const placements = new Map([["nightly", "large"]]); // what runs already

const { actions, unplaced } = plan({ machines, units, placements });
for (const { type, unit, machine } of actions) console.log(type, unit, machine);
for (const { unit, reason } of unplaced) console.log(unit, "waits:", reason);
