import type { ImageInfo, MachineInfo } from "@flotilla/client";
import type { ConvertedService } from "@flotilla/compose/convert";
import { digestOf } from "../../images/plan-images.js";

/** Returns a row of the plan for each service whose image cannot run on some machine's processor. */
export function platformRows(
  services: readonly ConvertedService[],
  images: readonly ImageInfo[],
  machines: readonly MachineInfo[],
): string[][] {
  const architectures = [...new Set(machines.flatMap(({ architecture }) => architecture ?? []))];
  return services.flatMap(({ service, image }) => {
    // The cluster warns about an image that it does not have yet when that arrives.
    const digest = digestOf(image.reference, images);
    const { platforms = [] } = images.find((each) => each.digest === digest) ?? {};
    const fit = architectures.filter((one) => platforms.some((each) => each.split("/")[1] === one));
    if (fit.length === 0 || fit.length === architectures.length) return [];
    const lacking = architectures.filter((one) => !fit.includes(one));
    return [
      [
        "place",
        service,
        `only on ${fit.join(", ")} machines: its image has no ${lacking.join(", ")}`,
      ],
    ];
  });
}
