import { expect, it } from "vitest";
import { ClientError } from "./errors.js";

const reasonOf = (error: object) => ClientError.ofAnswer(409, JSON.stringify({ error })).reason;

it("takes a node's reason, whatever its message says", () => {
  const error = { code: "unit-differs", message: "no such route: /x", reason: "contention" };
  expect(reasonOf(error)).toBe("contention");
});

const CLASH = "cannot create network a: the subnet 10.1.0.0/24 of network a overlaps";

it.each([
  ["no such route: /flotilla/v1/projects", "no-such-route"],
  ["n2: no such route: /flotilla/v1/projects", "no-such-route"],
  [`${CLASH} the route to 10.1.0.0/24 on n1`, "subnet-has-route"],
  [`${CLASH} the route to 10.0.0.0/8 on n1`, undefined],
  ["a rolling restart of web@.service is in progress", "restart-in-progress"],
  ["cannot change secret key: too many concurrent changes", "contention"],
  ["unit web.service is being changed by another client", "contention"],
  ["the rollout of web@.service was changed concurrently", "contention"],
  ["unit web.service exists already", undefined],
])("finds the reason in a message of 0.6.0: %s", (message, reason) => {
  expect(reasonOf({ code: "any", message })).toBe(reason);
});
