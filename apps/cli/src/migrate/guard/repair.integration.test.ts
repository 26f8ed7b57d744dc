import { MISSING_NETWORK, wrapperPaths } from "@flotilla/internal/docker-guard";
import { expect, it, vi } from "vitest";
import { planRepair } from "./repair.js";

vi.mock("./projects.js", () => ({ areWrapped: () => true, wrappablePaths: () => wrapperPaths() }));
vi.mock("./users.js");
vi.mock("../plan/host-jobs/index.js", () => ({ hostJobRows: () => [] }));

/** Plans the repair of a wrapped project whose old container is on these networks. */
function planFor(Networks, DockerRootDir = "/var/lib/docker") {
  const container = {
    Name: "/lan-web-1",
    Config: {
      Labels: { "com.docker.compose.project": "lan", "com.docker.compose.oneoff": "False" },
    },
    State: { Running: false },
    Mounts: [],
    HostConfig: { NetworkMode: "host" },
    NetworkSettings: { Networks },
  };
  const docker = { networks: () => [], json: () => [], containers: () => [container] };
  const projects = [{ name: "lan", definedNetworks: [], externalNetworks: [] }];
  const journal = { state: { projects, networks: [] } };
  return planRepair({ docker, journal, info: { DockerRootDir } }, ["lan"]);
}

it("repeats a repair that has left an old container able to start", async () => {
  expect(await planFor({ host: {} })).toBeDefined();
  expect(await planFor({ host: {}, [MISSING_NETWORK]: {} })).toBeUndefined();
});

it.each([
  ["/var/lib/docker", /will send Compose commands/, /will not reach/],
  ["/var/snap/docker/common/var-lib-docker", /will not reach Flotilla/, /will send/],
])("says whether a Docker in %s calls the plug-in", async (root, said, unsaid) => {
  const { rows } = await planFor({ host: {} }, root);
  const text = rows
    .map(({ text }) => text)
    .filter((line) => line.includes("/cli-plugins/"))
    .join("\n");
  expect(text).toMatch(said);
  expect(text).not.toMatch(unsaid);
});
