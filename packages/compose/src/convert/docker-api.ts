import { isDockerSocket } from "@flotilla/units/internal";
import { resolve } from "../local-path.js";
import type { ServiceContext } from "./context.js";

const ACCESS = ["read", "control", "host"];

/** Converts `x-flotilla.docker-api`. Without it, the cluster derives the access from the mount. */
export function writeDockerApi({ name, mounts, extension, unit }: ServiceContext): void {
  const { dockerApi: given } = extension;
  if (given === undefined) return;
  const path = ["x-flotilla", "docker-api"];
  const access = ACCESS.find((one) => one === given);
  const isMounted = (mounts.get(name) ?? []).some(
    ([{ type, source = "" }]) => type === "bind" && isDockerSocket(resolve(source)),
  );
  if (access === undefined) unit.refuse(path, "expected read, control or host");
  else if (isMounted) unit.raw("X-Compose.DockerApi", access, path);
  else {
    const hint = "add /var/run/docker.sock:/var/run/docker.sock to its volumes";
    unit.refuse(path, "the service does not mount Docker's socket", hint);
  }
}
