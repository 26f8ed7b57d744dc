import { expect, it } from "vitest";
import { jobFrom, machineOf } from "../placement/cluster-state.js";
import { parseUnit } from "../units/unit-models.js";
import { resolveUnit } from "../units/unit-resolver.js";

const machineWith = (...capabilities: string[]) =>
  machineOf({ id: "m", name: "m", metadata: {}, schedulable: true, capabilities } as never);
const ENGINE = machineWith("containers", "docker-engine");
const NATIVE = machineWith("containers", "network");

/** The metadata keys for which a machine fails the unit's requirements. */
async function unmet(lines: string, { metadata }: typeof ENGINE): Promise<string[]> {
  const source = `[Container]\nImage=localhost/a\n${lines}\n`;
  const parsed = parseUnit("a.service", await resolveUnit([], "a.service", source));
  const { machineMetadata } = jobFrom("a.service", "launched", parsed)!.fleet;
  return [...machineMetadata].flatMap(([key, values]) =>
    values.includes(metadata[key]) ? [] : key,
  );
}

it.each([
  ["", []],
  ["Network=host\n[X-Flotilla]\nService=a\nPort=80", []],
  ["PublishPort=8080:80\nPublishPort=81\n[X-Health]\nHTTP=82/", []],
  ["PublishPort=8080:80\n[X-Flotilla]\nService=a\nPort=80", []],
  ["Secret=a\nNotify=healthy\nMemory=64m\n[Service]\nCPUQuota=50%", []],
  ["Network=default", ["flotilla.network"]],
  ["NetworkAlias=a", ["flotilla.network"]],
  ["NetworkLink=a", ["flotilla.network"]],
  ["AddHost=a:host-gateway", ["flotilla.network"]],
  ["PublishPort=9000-9002:80", ["flotilla.network"]],
  ["PublishPort=8080:81\n[X-Flotilla]\nService=a\nPort=80", ["flotilla.network"]],
  ["[X-Flotilla]\nIngress=a.test 80", ["flotilla.network"]],
  ["UserNS=auto", ["flotilla.user-namespaces"]],
  ["Notify=true", ["flotilla.container-notify"]],
  ["Secret=a,type=env,target=A", ["flotilla.secret-variables"]],
  ["[Service]\nIPAddressDeny=any", ["flotilla.cgroup-settings"]],
])(
  "a container with %j misses %j in a Docker Engine, and nothing elsewhere",
  async (lines, keys) => {
    expect(await unmet(lines, ENGINE)).toEqual(keys);
    expect(await unmet(lines, NATIVE)).toEqual([]);
  },
);

it("keeps a container with an init off a machine that says that it has none", async () => {
  const without = machineWith("containers", "network", "no-container-init");
  expect(await unmet("RunInit=true", without)).toEqual(["flotilla.container-init"]);
  expect(await unmet("", without)).toEqual([]);
  // The machine does not advertise it.
  expect(await unmet("RunInit=true", NATIVE)).toEqual([]);
});
