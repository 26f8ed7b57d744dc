import type { VNode } from "preact";
import type { NewImage } from "../actions/action.js";
import { versionNames } from "../state/image-versions.js";
import { Badge } from "./basics.js";

/** Lists the services of an update, with their versions before and after it. */
export function NewImages(props: {
  readonly images: readonly NewImage[] | undefined;
}): VNode | null {
  const { images = [] } = props;
  if (images.length === 0) return null;
  return (
    <ul class="new-images" aria-label="New images">
      {images.map((image) => (
        <li key={image.services.join()}>
          <strong title={image.reference}>{image.services.join(", ")}</strong>{" "}
          <VersionChange image={image} />
        </li>
      ))}
    </ul>
  );
}

export function VersionChange({ image }: { readonly image: NewImage }): VNode {
  const [from, to] = versionNames(image);
  return (
    <span>
      <span class="muted">{from} →</span> {to}{" "}
      {image.hasFailed && <Badge tone="bad" label="has failed before" />}
    </span>
  );
}
