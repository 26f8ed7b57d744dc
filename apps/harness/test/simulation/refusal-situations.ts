// Fixed scenarios whose last command is refused, because the new containers could not start.
import type { Scenario } from "./scenario.js";
import { edit, fail, server, situation } from "./situations.js";

const mount = {
  type: "bind",
  source: "/opt/none",
  target: "/x",
  bind: { create_host_path: false },
};
const NO_SOURCE = { compose: { volumes: [mount] } };
const NO_DEVICE = { compose: { devices: ["/dev/none:/dev/none"] } };
const TOO_LARGE = { compose: { mem_reservation: "9000g" } };
const up = fail("compose up");

export const REFUSAL_SITUATIONS: Record<string, Scenario> = {
  "an update lacks a bind source": situation({ web: server() }, [edit("web", NO_SOURCE), up]),
  "an update of a service with a volume is too large": situation(
    { web: server({ data: "plain" }) },
    [edit("web", TOO_LARGE), up],
    { machines: 2 },
  ),
  "an update of a pod lacks a device": situation(
    { web: server(), side: server({ joins: "web" }) },
    [edit("side", NO_DEVICE), up],
  ),
  "a service that joins a pod lacks a device": situation({ web: server(), side: server() }, [
    edit("side", { joins: "web", ...NO_DEVICE }),
    up,
  ]),
};
