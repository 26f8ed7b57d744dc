import { ClientError } from "@flotilla/client";
import { expect, it } from "vitest";
import { updateProject } from "./index.js";

const IMAGE = { reference: "registry.example/app:1", services: ["web"] };
const NEWER = { ...IMAGE, status: "available", latest: `sha256:${"2".repeat(64)}` };

it.each([
  ["a registry does not answer", { ...IMAGE, status: "failed" }, ["report"]],
  ["a pull fails", NEWER, ["reserve", "pull", "cancel"]],
])("lets the cluster know of the failed update if %s", async (_, image, expected) => {
  const steps: string[] = [];
  const deployments = {
    list: async () => [],
    checkImages: async () => [image],
    plan: async () => ({ services: [], containers: [], warnings: [] }),
    prepare: async (_project, _id, { failed }) => void steps.push(failed ? "report" : "reserve"),
    cancel: async () => void steps.push("cancel"),
  };
  async function pull() {
    steps.push("pull");
    throw new ClientError("not-found", "the registry has no such image");
  }
  const options = { project: "shop", environment: { DOCKER_CONFIG: "/nonexistent" } };
  await expect(updateProject({ deployments, images: { pull } }, options)).rejects.toThrow();
  expect(steps).toEqual(expected);
});
