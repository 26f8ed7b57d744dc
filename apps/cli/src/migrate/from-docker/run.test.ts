import { mkdirSync } from "node:fs";
import { expect, it, vi } from "vitest";
import { dockerContainer } from "../../../test/docker-container.js";
import { folderWith } from "../../../test/folder.js";
import { Journal } from "../journal/journal.js";
import { resumeArrival, undoArrival } from "./run.js";

// The switches need a cluster. These tests cover what follows them.
vi.mock("../boot-routes.js", () => ({ reserveAtBoot: async () => {} }));
vi.mock("./switch.js", () => ({ switchToFlotilla: () => {} }));
vi.mock("../to-docker/switch.js", async (original) => ({
  ...(await original()),
  switchToDocker: () => {},
}));

/** An interrupted move on a server from which the project `early` has moved before. */
async function createLateMove(fields) {
  const directory = folderWith({});
  mkdirSync(`${directory}/containers/portainer`, { recursive: true });
  const journal = await Journal.read(directory);
  journal.state.projects = [{ name: "early" }];
  const calls = [];
  const docker = {
    call: async (method, path) => void calls.push(`${method} ${path}`),
    json: async () => [],
    networks: async () => [],
    containers: async () => [],
    container: async (id) => dockerContainer(id),
  };
  const api = {
    units: async () => [{ name: "early-web@1.service", compose: { project: "early" } }],
  };
  const info = { DockerRootDir: directory };
  const session = { api, docker, info, journal, say: () => {}, progress: () => {} };
  const lists = { projects: [], networks: [], volumes: [], managers: [], kept: [] };
  const move = { direction: "from-docker", step: "stop-docker", hasCreated: false, ...lists };
  return { session, calls, move: { ...move, ...fields } };
}

it("replaces the stand-ins of a resumed move with blocks", async () => {
  const { session, calls, move } = await createLateMove({ standIns: ["n1"] });
  session.journal.state.networks = [{ network: { Name: "proxy" } }];
  await resumeArrival(session, move);
  expect(calls).toEqual(["DELETE /networks/n1", "POST /networks/create"]);
});

it("starts the manager that an undone move has stopped, and no other", async () => {
  const managers = [{ id: "portainer", wasRunning: true }];
  const { session, calls, move } = await createLateMove({ managers });
  const earlier = { id: "watchtower", wasRunning: true };
  session.journal.state.managers = [earlier, ...managers];
  await undoArrival(session, move);
  expect(calls).toEqual(["POST /containers/portainer/start"]);
  expect(session.journal.state.managers).toEqual([earlier]);
});
