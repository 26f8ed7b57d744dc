import { expect, it } from "vitest";
import { dockerContainer } from "../../../test/docker-container.js";
import {
  createTwins,
  replaceSelfRemoving,
  requireTwinImage,
  settleSelfRemoving,
} from "./self-removing.js";

/** A move of one container with `--rm`, on a Docker that refuses the requests that match `refused`. */
function createMove() {
  const original = dockerContainer("once", { HostConfig: { AutoRemove: true } });
  const engine = { containers: [original], refused: /^$/ };
  const container = async (id) => engine.containers.find(({ Id }) => Id === id);
  async function call(method, path, options) {
    if (engine.refused.test(path)) throw new Error("refused");
    const [, , id, verb] = path.split("/");
    if (id === "create") engine.containers.push(dockerContainer(options.query.name));
    if (method === "DELETE" || verb === "stop")
      engine.containers = engine.containers.filter(({ Id }) => Id !== id);
  }
  const docker = { call, container, json: () => original, image: () => {}, adopted: new Map() };
  const project = {
    name: "once",
    containers: [{ id: "once", wasRunning: true }],
    adopted: { id: "once", name: "once", twinName: "twin" },
  };
  const session = { docker, journal: { state: { projects: [] }, save: async () => {} } };
  const ids = () => engine.containers.map(({ Id }) => Id);
  return { engine, original, session, project, move: { projects: [project] }, ids };
}

it("refuses a container with --rm whose image is gone", async () => {
  const { session, original } = createMove();
  await expect(requireTwinImage(session.docker, original)).rejects.toThrow("no longer has");
});

it("undoes a move that could not create a twin", async () => {
  const { engine, session, move, ids } = createMove();
  engine.refused = /create/;
  await expect(replaceSelfRemoving(session, move)).rejects.toThrow("refused");
  await settleSelfRemoving(session, move);
  expect(ids()).toEqual(["once"]);
});

it("leaves a container running that the undone move has not touched", async () => {
  const { session, move, ids } = createMove();
  await createTwins(session, move);
  expect(ids()).toEqual(["once", "twin"]);
  await settleSelfRemoving(session, move);
  expect(ids()).toEqual(["once"]);
});

it("undoes a move during which another container has taken the name", async () => {
  const { engine, session, move, ids } = createMove();
  await createTwins(session, move);
  engine.containers[0] = dockerContainer("once", { Id: "new" });
  session.docker.container = async (key) =>
    engine.containers.find(({ Id, Name }) => Id === key || Name === `/${key}`);
  Object.assign(move.projects[0].adopted, { id: "gone", isStopping: true });
  engine.refused = /rename/;
  await expect(replaceSelfRemoving(session, move)).rejects.toThrow("something has started once");
  await settleSelfRemoving(session, move);
  expect(ids()).toEqual(["new", "twin"]);
});

it("keeps the twin of a container that Docker may still be stopping", async () => {
  const { engine, session, project, move, ids } = createMove();
  engine.refused = /stop/;
  await expect(replaceSelfRemoving(session, move)).rejects.toThrow("refused");
  engine.refused = /^$/;
  await settleSelfRemoving(session, move);
  expect(ids()).toEqual(["twin"]);
  expect(project.containers).toEqual([{ id: "twin", wasRunning: true }]);
});
