import { expect, it } from "vitest";
import { bind, dockerContainer } from "../../../test/docker-container.js";
import { creationRounds } from "../plan/creation-order.js";
import { unitStates } from "./examine.js";
import { planSocketAccess, socketNotes } from "./socket-access.js";

it("starts only what ran, and completes only the jobs that succeeded", () => {
  const ended = (Status, ExitCode) => ({ State: { Running: false, Status, ExitCode } });
  const fields = {
    web: {},
    stopped: ended("exited", 0),
    updater: { Config: { Image: "containrrr/watchtower" } },
    done: ended("exited", 0),
    failed: ended("exited", 1),
    unstarted: ended("created", 0),
  };
  const pairs = Object.entries(fields).map(([service, own]) => ({
    service,
    unit: service,
    container: dockerContainer(`shop/${service}`, own),
  }));
  const jobs = ["done", "failed", "unstarted"].map((service) => ({ service, mode: "job" }));
  expect(unitStates(pairs, jobs)).toEqual({ running: ["web"], completed: ["done"] });
});

it("creates a project after the owners of its networks, also in a cycle", () => {
  const project = (name, ...externalNetworks) => ({
    name,
    definedNetworks: [name],
    externalNetworks,
  });
  const rounds = creationRounds([
    project("site", "a"),
    project("a", "b"),
    project("b", "a"),
    project("alone", "unowned"),
  ]);
  expect(rounds.map((round) => round.map(({ name }) => name).join())).toEqual([
    "a,b,alone",
    "site,a,b",
  ]);
});

it("grants a client of the socket the rights that it lacks, unless its file chooses", () => {
  const plan = (Image, web, granted = []) => {
    const container = dockerContainer("shop/web", {
      Config: { Image },
      Mounts: [bind("/run/docker.sock", "/s")],
    });
    return planSocketAccess({ name: "shop", services: { web } }, [container], granted).grants.map(
      ({ right }) => right,
    );
  };
  expect(plan("traefik", {})).toEqual(["control", "variables"]);
  expect(plan("traefik", {}, [{ project: "shop", service: "web", rights: ["control"] }])).toEqual([
    "variables",
  ]);
  expect(plan("gitea/act_runner", { "x-flotilla": { "docker-api": "host" } })).toEqual([]);
  expect(() => plan("gitea/act_runner", {})).toThrow("creates containers");
});

it.each([
  ["traefik:v3", {}, false],
  ["ghcr.io/gethomepage/homepage:latest", {}, false],
  ["example/ci-agent", {}, true],
  ["mcuadros/ofelia", {}, true],
  ["tecnativa/docker-socket-proxy", { Env: ["POST=0", "POSTGRES=1"] }, false],
  ["lscr.io/linuxserver/socket-proxy", { Env: ["POST=1"] }, true],
  ["wollomatic/socket-proxy:1", { Cmd: ["-allowGET=.*"] }, false],
  ["wollomatic/socket-proxy:1", { Cmd: ["-allowPOST=.*"] }, true],
  ["wollomatic/socket-proxy:1", { Env: ["SP_ALLOW_POST=.*"] }, true],
])("warns %s with %j that it cannot create containers: %s", (Image, settings, isWarned) => {
  const Mounts = [{ ...bind("/var/run/docker.sock", "/s"), RW: false }];
  const replica = dockerContainer("shop/web", { Config: { Image, ...settings }, Mounts });
  const notes = socketNotes({ name: "shop", services: { web: {} } }, [replica, replica]);
  expect(notes.map(({ text }) => text)).toEqual([
    expect.stringMatching(isWarned ? /^warning: web .* cannot create/ : /^web keeps its access/),
  ]);
});
