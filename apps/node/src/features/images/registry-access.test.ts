import { expect, it, vi } from "vitest";
import { accessOptions } from "./registry-access.js";

// A test must not write to /etc/docker. The image package tests how that directory is read.
vi.mock("@flotilla/image/registry", () => ({
  dockerCertificates: async (host) => ({ ca: [`certs.d of ${host}`], client: "client" }),
  dockerCredentials: () => () => "machine",
}));

it("adds the machine's certificates and login to the cluster's", async () => {
  const logins = [{ "a.test": "caller" }, { "a.test": "cluster" }];
  const { tls, fallbackCredentials } = accessOptions({ logins, cas: { "a.test": "cluster" } });
  expect(await tls("a.test")).toEqual({ ca: ["certs.d of a.test", "cluster"], client: "client" });
  expect((await tls("b.test")).ca).toEqual(["certs.d of b.test"]);
  const loginsOf = (host) => fallbackCredentials.map((lookUp) => lookUp(host));
  expect(loginsOf("a.test")).toEqual(["caller", "cluster", "machine"]);
  expect(loginsOf("b.test")).toEqual([undefined, undefined, "machine"]);
});
