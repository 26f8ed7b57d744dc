import { withPins } from "@flotilla/client/internal";
import { expect, it } from "vitest";
import { CONFINED_PIN } from "../../state/capabilities/confined.js";
import { parseUnit } from "../../state/units/unit-models.js";
import { networkRestrictions } from "./restrictions.js";

const unit = (project, ...lines) => [
  `${project}-web@1.service`,
  {
    value: {
      content: [
        "[Container]",
        "Image=localhost/web",
        ...lines,
        "[X-Compose]",
        `Project=${project}`,
        "Service=web",
      ].join("\n"),
    },
  },
];

/** The project `proxy` owns all networks, and has declared these. For `guest`, `edge` is external. */
function restrictionsOf(units, restrictedNetworks = []) {
  const project = new Map([
    ["proxy", {}],
    ["guest", { external: ["network/edge"] }],
  ]);
  const applied = { services: [{ restrictedNetworks }] };
  const declaration = new Map([["proxy", { value: { applied } }]]);
  const source = {
    view: { units: new Map(units), records: { project, declaration } },
    models: { get: (name, { content }) => parseUnit(name, content) },
  };
  const ownership = { ownerOf: () => "proxy", project: (name) => project.get(name) };
  return Object.fromEntries(networkRestrictions(source, ownership));
}

it("takes a network's restrictions from the project that owns it", () => {
  const units = new Map([
    unit(
      "proxy",
      "Network=edge",
      "Network=back:internal=true",
      "Network=plain",
      "Label=flotilla.network.edge=gateway,ipv6,host-ip=127.0.0.1",
    ),
    unit(
      "guest",
      "Network=edge",
      "Network=plain:internal=true",
      "Label=flotilla.network.edge=host-ip=192.0.2.1",
    ),
  ]);

  expect(restrictionsOf(units)).toEqual({
    edge: { ipv6: true, hostIp: "127.0.0.1" },
    back: { internal: true },
  });
});

const onEdge = (project, words) =>
  unit(project, "Network=edge", `Label=flotilla.network.edge=${words}`);
const DECLARED = [{ name: "edge", restrictions: { internal: true } }];

it.each([
  ["its owner is down", [], DECLARED, { internal: true }],
  ["only a guest is up", [onEdge("guest", "ipv6")], DECLARED, { internal: true }],
  ["its owner has left it", [onEdge("guest", "ipv6")], [], { ipv6: true }],
  [
    "another project defines it",
    [onEdge("guest", "ipv6"), onEdge("late", "isolated")],
    [],
    { isolated: true },
  ],
  [
    "its owner has lifted them",
    [onEdge("guest", "ipv6"), unit("proxy", "Network=edge")],
    DECLARED,
    undefined,
  ],
])("knows a network's restrictions if %s", (_, units, declared, expected) => {
  expect(restrictionsOf(units, declared).edge).toEqual(expected);
});

it("lets no limited caller restrict the network of another project", () => {
  const [name, { value }] = onEdge("tenant", "host-ip=192.0.2.1");
  const content = withPins(`${value.content}\n`, { [CONFINED_PIN]: "yes" });
  expect(restrictionsOf([[name, { value: { content } }]])).toEqual({});
});

it("gives no project the restrictions of a folder's unit", () => {
  const content = "[Container]\nImage=app\nNetwork=back:internal=true\n[X-Folder]\nName=site\n";
  expect(restrictionsOf([["app.service", { value: { content } }]])).toEqual({});
});
