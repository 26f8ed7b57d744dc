// Records the week. After an intended change, run this with --update, and read the difference.
import { expect, it } from "vitest";
import { FLOTILLA } from "../../src/index.js";
import { canRunImages } from "../images/support.js";
import { isInstalled } from "../ingress/pebble.js";
import { canRunNetworkCluster, startNetworkCluster } from "../network/cluster.js";
import { untilFinished } from "../support.js";
import { record } from "./record.js";
import { REGISTRY, WEEK } from "./week.js";

const asFlotilla = (command: string): string =>
  command.replace(/^docker (?=compose|volume)/, "flotilla ").replace(/^docker/, "flotilla docker");

it.runIf(canRunNetworkCluster && canRunImages && isInstalled("restic"))(
  "prints flotilla.txt in a home server's ordinary week",
  { timeout: 1_500_000 },
  async () => {
    const flags = [`--insecure-registries=${REGISTRY}`];
    const cluster = untilFinished(await startNetworkCluster({ machines: 1, flags }));
    const [{ host, env, data }] = cluster.machines;
    const server = {
      host,
      prelude: `flotilla() { '${process.execPath}' '${FLOTILLA}' "$@"; }`,
      env: { ...env, FLOTILLA_ENDPOINT: `unix://${data}/api.sock` },
    };
    const steps = WEEK.map((step) => ({ ...step, command: asFlotilla(step.command) }));
    await expect(await record(server, steps)).toMatchFileSnapshot("flotilla.txt");
  },
);
