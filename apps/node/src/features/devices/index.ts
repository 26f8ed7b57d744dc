import { hasCapability } from "@flotilla/internal";
import { cdiCapability } from "@flotilla/units/internal";
import { PassLoop } from "../../pass-loop.js";
import type { Feature, FeatureContext, FeatureDefinition } from "../feature.js";
import { type Images, imagesFeature } from "../images/index.js";
import { CDI_DIRECTORIES, CdiFiles } from "./cdi-files.js";
import { DeviceHook } from "./hook.js";

export { CDI_DIRECTORIES };

/** A driver may write its file after flotillad has started, and writes it again when it is updated. */
const SCAN_MS = 5_000;

interface Needs {
  readonly images: Images;
}

/** Devices such as GPUs, which a machine describes in files of the Container Device Interface. */
export const devicesFeature: FeatureDefinition<Feature, Needs> = {
  name: "devices",
  needs: { images: imagesFeature },
  open: openDevices,
};

async function openDevices(context: FeatureContext, { images }: Needs): Promise<Feature> {
  // A Docker Engine would not apply the edits.
  if (hasCapability(images, "docker-engine")) return {};
  const log = context.log.child({ part: "devices" });
  const files = new CdiFiles(CDI_DIRECTORIES);
  const hook = new DeviceHook(files);
  let problems: readonly string[] = [];
  let scans: PassLoop | undefined;

  /** A device stays advertised while a container has it, or a rewrite of its file would evict that. */
  async function scan(): Promise<`cdi/${string}`[]> {
    const found = await files.read();
    for (const problem of found.problems) if (!problems.includes(problem)) log.warn(problem);
    problems = found.problems;
    const names = new Set([...found.devices.keys(), ...[...hook.inUse.values()].flat()]);
    return [...names].map(cdiCapability);
  }

  return {
    capabilities: await scan(),
    hooks: [hook],
    aheadHook: { prepare: (request) => hook.prepareAhead(request) },
    start({ presence }) {
      const pass = async (): Promise<void> => presence.advertise(cdiCapability(""), await scan());
      scans = new PassLoop({ task: "scan the devices", pass, intervalMs: SCAN_MS, log });
    },
    async close() {
      await scans?.[Symbol.asyncDispose]();
    },
  };
}
