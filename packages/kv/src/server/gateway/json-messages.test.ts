import { expect, it } from "vitest";
import { encodeRequest } from "./json-messages.js";
import { gatewayRoutes } from "./routes.js";

const route = [...gatewayRoutes().values()].find(({ method }) => method.name === "Txn")!;
const nested = (levels: number) =>
  `${'{"success":[{"request_txn":'.repeat(levels)}{}${"}]}".repeat(levels)}`;

it("names the limit of a transaction that is nested too deeply", () => {
  expect(encodeRequest(route, nested(10)).length).toBeGreaterThan(0);
  expect(() => encodeRequest(route, nested(20_000))).toThrow("limit of 100");
});
