import { expect, it } from "vitest";
import { platformRows } from "./platform-rows.js";

it("names the services whose image leaves out some machines", () => {
  const services = ["one", "both", "new"].map((service) => ({
    service,
    image: { reference: service },
  }));
  const images = [
    { digest: "a", tags: ["docker.io/library/one:latest"], platforms: ["linux/arm64/v8"] },
    {
      digest: "b",
      tags: ["docker.io/library/both:latest"],
      platforms: ["linux/amd64", "linux/arm64"],
    },
  ];
  const machines = [{ architecture: "arm64" }, { architecture: "amd64" }];
  expect(platformRows(services, images, machines)).toEqual([
    ["place", "one", "only on arm64 machines: its image has no amd64"],
  ]);
  expect(platformRows(services, images, machines.slice(0, 1))).toEqual([]);
});
