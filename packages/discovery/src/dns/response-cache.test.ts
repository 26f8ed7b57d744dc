import { type Answer, decode, encode, TRUNCATED_RESPONSE } from "dns-packet";
import { expect, it } from "vitest";
import { NXDOMAIN, SERVFAIL } from "./rcode.js";
import { ResponseCache } from "./response-cache.js";

const questions = [{ name: "site.test", type: "A" } as const];
const query = (id: number) => encode({ type: "query", id, questions });
const response = (parts: object) => encode({ type: "response", id: 1, questions, ...parts });
const address = (ttl: number): Answer => ({ type: "A", name: "site.test", ttl, data: "192.0.2.1" });
const soa = (minimum: number): Answer => ({
  type: "SOA",
  name: "test",
  ttl: 60,
  data: { mname: "a.test", rname: "b.test", minimum },
});

it.each([
  ["an address", { answers: [address(60)] }, 5, [55]],
  ["the shortest TTL", { answers: [address(60), address(2)] }, 2, [58, 0]],
  ["an empty answer", { authorities: [soa(3)] }, 3, [0]],
  ["EDNS", { answers: [address(9)], additionals: [{ type: "OPT", name: "." }] }, 5, [4]],
])("keeps a response within its TTL: %s", (_, parts, seconds, ttls) => {
  let nowMs = 0;
  const cache = new ResponseCache(() => nowMs);
  cache.keepWithinTtl("one", query(1), response(parts));
  nowMs = seconds * 1_000 - 1;
  const { id, answers, authorities } = decode(cache.get("one", query(2)));
  expect([id, [...answers, ...authorities].map(({ ttl }) => ttl)]).toEqual([2, ttls]);
  expect(cache.get("another", query(2))).toBeUndefined();
  nowMs++;
  expect(cache.get("one", query(2))).toBeUndefined();
});

it.each([
  ["a TTL of 0", response({ answers: [address(0)] })],
  ["an empty answer without SOA", response({})],
  ["NXDOMAIN", response({ flags: NXDOMAIN, authorities: [soa(60)] })],
  ["SERVFAIL", response({ flags: SERVFAIL })],
  ["a truncated answer", response({ flags: TRUNCATED_RESPONSE, answers: [address(60)] })],
  ["a cut-off message", response({ answers: [address(60)] }).subarray(0, -8)],
])("does not keep %s", (_, message) => {
  const cache = new ResponseCache(() => 0);
  cache.keepWithinTtl("one", query(1), message);
  expect(cache.get("one", query(1))).toBeUndefined();
});
