import { expect, it } from "vitest";
import { parseUnit } from "../../state/units/unit-models.js";
import { endpointOf } from "./endpoint.js";

it.each([
  ["", "10.210.0.2", 80],
  ["PublishPort=8079-8081:79-81", undefined, 8080],
  ["PublishPort=10.0.0.9:8080:80", "10.0.0.9", 8080],
  ["PublishPort=127.0.0.1:8080:80", "10.210.0.2", 80],
  ["PublishPort=8080:80/udp", "10.210.0.2", 80],
  ["PublishPort=8080-8082:80", "10.210.0.2", 80],
])("registers a container with %j at %s, port %d", (line, host, port) => {
  const content = `[Container]\nImage=localhost/web\n${line}\n[X-Flotilla]\nService=web\nPort=80\n`;
  const endpoint = endpointOf(parseUnit("web.service", content).model, "10.210.0.2");
  expect(endpoint).toEqual({ service: "web", protocol: "tcp", host, port });
});
