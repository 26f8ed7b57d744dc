import { expect, it } from "vitest";
import { parseUnit } from "../../state/unit-models.js";
import { networkRestrictions } from "./restrictions.js";

const unit = (project, ...lines) => [
  `${project}-web@1.service`,
  {
    value: [
      "[Container]",
      "Image=localhost/web",
      ...lines,
      "[X-Compose]",
      `Project=${project}`,
      "Service=web",
    ].join("\n"),
  },
];

it("takes a network's restrictions only from the project that owns it", () => {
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
  const source = { view: { units }, models: { get: parseUnit } };

  expect(Object.fromEntries(networkRestrictions(source, { ownerOf: () => "proxy" }))).toEqual({
    edge: { ipv6: true, hostIp: "127.0.0.1" },
    back: { internal: true },
  });
});
