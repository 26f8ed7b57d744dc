import { Socket } from "node:net";
import { expect, it, vi } from "vitest";
import { closedWarning } from "./obstacles.js";

const errorOf = (code: string) => Object.assign(new Error(code), { code });

// ssh-setup.full.test.ts has a real reject rule.
it.each([
  [["ECONNREFUSED"], 0],
  [["ENETUNREACH", "ECONNREFUSED"], 0],
  [["EHOSTUNREACH"], 1],
  [["ENETUNREACH", "EACCES"], 1],
])("takes only a refusal for an open port: %j", async (codes, count) => {
  const error = codes.length > 1 ? new AggregateError(codes.map(errorOf)) : errorOf(codes[0]);
  vi.spyOn(Socket.prototype, "connect").mockImplementation(function () {
    setImmediate(() => this.emit("error", error));
    return this;
  });
  const plan = { server: { label: "web", directHost: "127.0.0.1" }, servesIngress: true };
  expect(await closedWarning(plan)).toHaveLength(count);
});
