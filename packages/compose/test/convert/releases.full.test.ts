// The converter of each release has written the deployed units, and today's must keep them byte for byte.
import { withoutManagedKeys } from "@flotilla/units/internal";
import { afterAll, describe, expect, it } from "vitest";
import { convertProject } from "../../src/convert/index.js";
import { loadProject } from "../../src/index.js";
import { deploy, projectDirectory, readRecording, recordedVersions } from "./released-services.js";

const TODAY = { loadProject, convertProject };
const directory = projectDirectory();
const cwd = directory.path;
afterAll(() => directory[Symbol.dispose]());

describe.each(recordedVersions())("a service that %s deployed", (version) => {
  const deployments = readRecording(version, cwd);
  const textOf = (files) => [...files.values()].join();

  it("keeps its file while it is unchanged", async () => {
    for (const [services, deployed] of deployments) {
      expect(await deploy(TODAY, cwd, services, deployed)).toEqual(deployed);
    }
  });

  it("keeps its container when it gets a route", async () => {
    for (const [services, deployed] of deployments) {
      const web = { ...services.web, "x-flotilla": { ingress: { host: "shop.test", port: 80 } } };
      const routed = textOf(await deploy(TODAY, cwd, { ...services, web }, deployed));
      expect(routed).toContain("Ingress=shop.test");
      expect(withoutManagedKeys(routed)).toBe(withoutManagedKeys(textOf(deployed)));
    }
  });

  it("gets the current format when it changes", async () => {
    for (const [services, deployed] of deployments) {
      const web = { ...services.web, user: "7" };
      const changed = textOf(await deploy(TODAY, cwd, { ...services, web }, deployed));
      expect(changed).toMatch(/^User=7$.*^Format=5$/ms);
    }
  });
});
