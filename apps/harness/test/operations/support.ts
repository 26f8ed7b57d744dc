import type { Client, Finding } from "@flotilla/client";
import { type EtcdCluster, waitFor } from "../../src/index.js";

/** Waits until doctor reports this kind of problem, and returns the finding. */
export function doctorNames(api: Client, code: string, where?: string): Promise<Finding> {
  return waitFor(`doctor to report ${code}`, async () => {
    const { findings } = await api.doctor();
    return findings.find((each) => each.code === code && (where ?? each.where) === each.where);
  });
}

/** Waits until doctor reports none of these kinds of problem. */
export async function doctorClears(api: Client, ...codes: string[]): Promise<void> {
  await waitFor(`doctor to stop reporting ${codes.join(", ")}`, async () => {
    const { findings } = await api.doctor();
    const left = findings.filter(({ code }) => codes.includes(code));
    if (left.length > 0) throw new Error(left.map(({ what }) => what).join("; "));
    return true;
  });
}

/** Returns the value of `--store` for an etcd cluster. */
export function storeOf({ endpoints }: Pick<EtcdCluster, "endpoints">): string {
  return `etcd://${endpoints.map((url) => new URL(url).host).join(",")}`;
}

/** Waits until the unit is active, and returns its state. */
export function activeState(api: Client, unit: string) {
  return waitFor(`${unit} to be active`, async () =>
    (await api.states()).find(({ name, active }) => name === unit && active === "active"),
  );
}
