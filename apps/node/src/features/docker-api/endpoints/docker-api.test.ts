import { expect, it, vi } from "vitest";
import { CONNECTIONS_MAX } from "../sockets/files.js";
import { DockerApi } from "./docker-api.js";

// Every request that needs the containers waits for ever.
vi.mock("../view/catalog.js", () => ({
  Catalog: class {
    read = () => new Promise(() => undefined);
  },
}));

it("refuses a socket's further requests while too many are in progress, and serves the others", () => {
  const api = new DockerApi({ config: {} }, { units: {} });
  const refusals = [];
  const response = { setHeader() {}, writeHead: (status) => refusals.push(status), end() {} };
  const request = { method: "POST", url: "/containers/web/restart" };
  const [busy, other] = [1, 2].map(() => () => ({ access: "control" }));
  for (let count = 0; count < CONNECTIONS_MAX; count++)
    api.handle({ request, response, caller: busy });
  api.handle({ request, response, caller: other });
  expect(refusals).toEqual([]);
  api.handle({ request, response, caller: busy });
  expect(refusals).toEqual([429]);
});
