import { expect, test } from "vitest";
import { parseEndpoint } from "./endpoint-url.js";

test.each([
  ["http://h:1", "h:1", false],
  ["https://h:1/", "h:1", true],
  ["etcd://h:1", "h:1", null],
  ["h:1", "h:1", null],
  ["http://[::1]:1", "[::1]:1", false],
  ["unix:///run/kv.sock", "unix:/run/kv.sock", false],
  ["unixs://kv.sock", "unix:kv.sock", true],
])("%s", (url, address, secure) => {
  expect(parseEndpoint(url)).toEqual({ address, secure });
});

test.each([
  ["127.0.0.1", "a host and a port are required"],
  ["http://h", "a host and a port are required"],
  ["", "a host and a port are required"],
  // Of a list that was split at its commas.
  [" h:1", "a host and a port are required"],
  ["ftp://h:1", 'unsupported scheme "ftp"'],
])("%j is refused", (url, why) => {
  expect(() => parseEndpoint(url)).toThrow(why);
});
