import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { writeFiles } from "../images/support.js";
import { BUSYBOX, type NetworkCluster } from "../network/cluster.js";
import { commandsOf } from "./project.js";

/** A service that runs a shell script, and whose replicas are updated together and stop at once. */
export const script = (text: string, more: object = {}) => ({
  image: BUSYBOX,
  command: ["sh", "-c", text],
  stop_grace_period: "100ms",
  deploy: { update_config: { monitor: "2s", parallelism: 0 } },
  ...more,
});

/** A project directory. `write` replaces its services; values are taken literally. */
export function testProject(
  cluster: NetworkCluster,
  name: string,
  files: Record<string, string> = {},
  isLimited = false,
) {
  const file = join(writeFiles(cluster.root, files), "compose.yaml");
  return {
    write(services: object, more: object = {}): void {
      writeFileSync(file, JSON.stringify({ services, ...more }).replaceAll("$", "$$$$"));
    },
    ...commandsOf(cluster, name, file, isLimited),
  };
}
