// Scenarios in which a service keeps its rows in an anonymous volume, and could run on another machine.
import type { Scenario, Step } from "./scenario.js";
import { edit, fail, server, situation, succeed, wait } from "./situations.js";

const home = "@home:shop:db";
const db = server({ data: "anonymous" });
const cluster = { machines: 3 };
const lose: Step[] = [wait(10), { type: "power-off", machine: home }, wait(60)];

export const ANONYMOUS_SITUATIONS: Record<string, Scenario> = {
  "the machine of an anonymous volume reboots slowly": situation(
    { db },
    [wait(10), { type: "reboot", machine: home, seconds: 60 }, wait(90)],
    cluster,
  ),
  "the machine of a pod's anonymous volume is drained": situation(
    { web: server(), db: { ...db, joins: "web" } },
    [
      wait(10),
      fail(`machine drain ${home}`),
      { type: "hint", choice: 0, succeeds: true },
      wait(30),
    ],
    cluster,
  ),
  "the machine of an anonymous volume is lost": situation(
    { db },
    [
      ...lose,
      fail("doctor"),
      succeed("explain shop-db@1"),
      { type: "hint", choice: 0, succeeds: true },
      wait(20),
      succeed("compose exec -T db true"),
    ],
    cluster,
  ),
  "a cache is declared disposable while its machine is down": situation(
    { db },
    [
      ...lose,
      edit("db", { sticky: false }),
      succeed("compose up"),
      succeed("compose exec -T db true"),
    ],
    { machines: 3 },
  ),
};
