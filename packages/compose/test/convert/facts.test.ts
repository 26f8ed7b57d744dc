import { expect, it } from "vitest";
import { convert, web } from "./support.js";

const PLAIN = {
  namesMachine: false,
  hasConstraints: false,
  needsNetwork: true,
  mountsDockerSocket: false,
  standbyVolumes: [],
  mountTargets: [],
};
const STANDBY = "volumes: { data: { x-flotilla: { standby: true } } }";

it.each([
  ["x-flotilla: { sticky: false }", { sticky: false }],
  ["x-flotilla: { machine: a }", { namesMachine: true, hasConstraints: true }],
  ["x-flotilla: { metadata: { disk: ssd } }", { hasConstraints: true }],
  ["network_mode: host", { needsNetwork: false }],
  ["volumes: ['/srv/a:/a/']", { sticky: true, mountTargets: ["/a"] }],
  ["volumes: ['data:/d']", { standbyVolumes: ["shop_data"], mountTargets: ["/d"] }],
  ["volumes: ['/var/run/docker.sock:/s']", { mountsDockerSocket: true, mountTargets: ["/s"] }],
  // A user's text is no setting.
  ["command: [echo, /run/docker.sock, Sticky=yes]", {}],
])("gives the facts of %s", async (keys, facts) => {
  const { of } = await convert(web(keys, STANDBY));
  expect(of("web").facts).toEqual({ ...PLAIN, ...facts });
});

it("gives each service of a pod the pod's placement and network", async () => {
  const side = '  side: { image: localhost/side, network_mode: "service:web" }';
  const { of } = await convert(
    web("network_mode: none\nx-flotilla: { sticky: true, machine: a }", side),
  );
  expect(of("side").facts).toMatchObject({ sticky: true, namesMachine: true, needsNetwork: false });
});
