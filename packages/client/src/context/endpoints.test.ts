import { expect, it } from "vitest";
import { endpointsOf, localEndpoints } from "./endpoints.js";

it("tries the socket and then the address of the machine at a tunnel's other end", () => {
  const far = ["unix:///var/lib/flotilla/api.sock", "http://127.0.0.1:49153"];
  expect(endpointsOf(undefined, "gate")).toEqual(far);
  expect(endpointsOf("http://a:1, http://b:1", "gate")).toEqual(["http://a:1", "http://b:1"]);
});

it("tries the socket last if the user may not enter the data directory", () => {
  const [socket, address] = ["unix:///var/lib/flotilla/api.sock", "http://127.0.0.1:49153"];
  const failing = (code: string) => () => {
    throw Object.assign(new Error(code), { code });
  };
  expect(localEndpoints(() => {})).toEqual([socket]);
  expect(localEndpoints(failing("ENOENT"))).toEqual([address]);
  expect(localEndpoints(failing("EACCES"))).toEqual([address, socket]);
});
