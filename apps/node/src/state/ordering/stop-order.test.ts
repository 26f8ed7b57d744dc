import { expect, it } from "vitest";
import { parseUnit } from "../units/unit-models.js";
import { nextToStop } from "./stop-order.js";

const unit = (name: string, container = "", flotilla = "") =>
  parseUnit(
    `${name}@1.service`,
    `[Container]\nImage=app\n${container}\n[X-Flotilla]\n${flotilla}\n`,
  ).model;

/** Returns the names of the units in the order in which they stop. */
function order(...units) {
  const stages = [];
  for (let running = units; running.length > 0;) {
    const next = nextToStop(running);
    stages.push(next.map(({ name }) => name.name.split("@")[0]).join(" "));
    running = running.filter((one) => !next.includes(one));
  }
  return stages;
}

it("stops workers, then the units that get requests, then their dependencies", () => {
  const needsDatabase = "WaitFor=db@.service started";
  expect(
    order(
      unit("db"),
      unit("web", "", `Ingress=shop.example.com 80\n${needsDatabase}`),
      unit("mail", "PublishPort=25:25"),
      unit("worker", "", needsDatabase),
    ),
  ).toEqual(["worker", "web mail", "db"]);
});

it("stops units that depend on each other together", () => {
  const [a, b] = ["b", "a"].map((other) => `WaitFor=${other}@.service started optional`);
  expect(order(unit("a", "", a), unit("b", "", b))).toEqual(["a b"]);
});
