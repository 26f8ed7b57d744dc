import { tmpdir } from "node:os";
import { expect, it } from "vitest";
import { dockerContainer } from "../../../test/docker-container.js";
import { PLUGIN } from "../docker/compose-command.js";
import { withStatedAddresses } from "../plan/port-addresses.js";
import { adoptNamed } from "./adoption.js";
import { movedProjects } from "./plan.js";
import { cleanupCommands, undoArrival } from "./run.js";
import { refuseChangedStates } from "./switch.js";
import { requireRoomToUndo } from "./way-back.js";

it("stops nothing for an undo whose copies do not fit", async () => {
  const sides = {
    api: { volumes: { importDirectory: async () => ({ volumes: tmpdir() }) } },
    docker: { info: async () => ({ DockerRootDir: tmpdir() }) },
  };
  const move = { direction: "from-docker", step: "verify", volumes: [{ bytes: 2 ** 60 }] };
  await expect(undoArrival(sides, move, ["web is unhealthy"])).rejects.toMatchObject({
    details: ["web is unhealthy", expect.stringContaining("not enough disk space")],
  });
  await expect(requireRoomToUndo(sides, { ...move, step: "create" })).resolves.toBeUndefined();
});

it("keeps a port on the address that only Docker's daemon sets, unless the next up would open it", () => {
  const ports = (HostIp) => ({ "80/tcp": [{ HostIp, HostPort: "8080" }] });
  const service = (host_ip) => ({
    ports: [{ host_ip, published: "8080", target: 80, protocol: "tcp" }],
  });
  const bindings = (written, actual, filtersPorts = false) => {
    const container = dockerContainer("shop/web", {
      HostConfig: { PortBindings: ports("") },
      NetworkSettings: { Networks: { bridge: {} }, Ports: ports(actual) },
    });
    return withStatedAddresses(container, written, { filtersPorts }).HostConfig.PortBindings;
  };
  expect(() => bindings(service(), "127.0.0.1")).toThrow("port 8080 of shop-web to 127.0.0.1");
  expect(bindings(service("127.0.0.1"), "127.0.0.1")).toEqual(ports("127.0.0.1"));
  expect(bindings(undefined, "127.0.0.1")).toEqual(ports("127.0.0.1"));
  expect(bindings(service(), "0.0.0.0")).toEqual(ports(""));
  expect(() => bindings(service(), "0.0.0.0", true)).toThrow("past ufw");
  expect(bindings(service("127.0.0.1"), "0.0.0.0", true)).toEqual(ports("127.0.0.1"));
});

it("refuses a plan whose containers have started or stopped since", () => {
  const check = (wasRunning, Running) => () =>
    refuseChangedStates({ projects: [{ containers: [{ id: "shop-job", wasRunning }] }] }, [
      dockerContainer("shop/job", { State: { Running } }),
    ]);
  expect(check(true, false)).toThrow("has stopped");
  expect(check(false, true)).toThrow("has started");
  expect(check(true, true)).not.toThrow();
});

it("moves a project again that was taken back by hand", async () => {
  const session = {
    api: { units: async () => [{ name: "both-web@1.service", compose: { project: "both" } }] },
    journal: { state: { projects: [{ name: "both" }, { name: "down" }, { name: "back" }] } },
  };
  const containers = [
    dockerContainer("both/web"),
    dockerContainer("down/web", { State: { Running: false } }),
    dockerContainer("back/web"),
  ];
  expect(await movedProjects(session, containers)).toEqual(["both", "down"]);
});

it("names only the moved projects for the cleanup, and spares a volume with Compose files", () => {
  const move = {
    projects: [{ name: "shop" }, { name: "tools" }],
    volumes: [
      { project: "shop", dockerName: "shop_data" },
      { project: "tools", dockerName: "tools_stacks" },
    ],
  };
  const earlier = { remembered: { directory: "/var/lib/docker/volumes/tools_stacks/_data/7" } };
  expect(cleanupCommands(move, [earlier], PLUGIN)).toEqual([
    "FLOTILLA_GUARD=off docker compose -p shop down --volumes --rmi all",
    "FLOTILLA_GUARD=off docker compose -p tools down --rmi all  # tools_stacks has Compose files that are in use",
  ]);
});

it("does not give a container of docker run the name of a project in Flotilla", async () => {
  const containers = [dockerContainer("wiki")];
  const session = {
    api: { units: async () => [{ name: "wiki-web@1.service", compose: { project: "wiki" } }] },
    docker: { containers: async () => containers, volumes: async () => [], adopted: new Map() },
    journal: { state: { projects: [] } },
  };
  expect(await adoptNamed(session, ["wiki"])).toEqual(["wiki-run"]);
});
