import { expect, it } from "vitest";
import { portClaimsOf } from "./port-claims.js";
import { parseUnit } from "./unit-models.js";

const CONTAINER = "[Container]\nImage=localhost/web\n";
const PORT = "[X-Flotilla]\nService=web\nPort=80%i\n";

it.each([
  ["a@1.service", `[Service]\nExecStart=/bin/true\n${PORT}Protocol=udp`, ["801-801/udp"]],
  ["a@1.service", `${CONTAINER}Network=host\n${PORT}`, ["801-801/tcp"]],
  ["a@1.service", `${CONTAINER}${PORT}`, []],
  ["a.service", `${CONTAINER}PublishPort=80\nPublishPort=9000-9002:90`, []],
  [
    "a.service",
    `${CONTAINER}PublishPort=0.0.0.0:81-82:1-2\nPublishPort=127.0.0.1:53:53/udp`,
    ["81-82/tcp", "127.0.0.1 53-53/udp"],
  ],
  [
    "a.socket",
    "[Socket]\nListenStream=22\nListenStream=/run/22\nListenDatagram=[::1]:53\nListenStream=[::]:25",
    ["22-22/tcp", "::1 53-53/udp", "25-25/tcp"],
  ],
])("finds the ports of the machine that %s declares (%#)", (name, content, expected) => {
  const claims = portClaimsOf(parseUnit(name, content).model);
  const texts = claims.map(({ ip = "", first, last, protocol }) =>
    `${ip} ${first}-${last}/${protocol}`.trim(),
  );
  expect(texts).toEqual(expected);
});
