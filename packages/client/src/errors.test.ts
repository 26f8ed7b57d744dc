import { expect, it } from "vitest";
import { ClientError } from "./errors.js";

const reasonOf = (error: object) => ClientError.ofAnswer(409, JSON.stringify({ error })).reason;

it("takes a node's reason, whatever its message says", () => {
  const error = { code: "unit-differs", message: "no such route: /x", reason: "contention" };
  expect(reasonOf(error)).toBe("contention");
});
