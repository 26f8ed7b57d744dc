/** The file of a pod's container: its part of the pod's definition, with its share of the pod's pins. */
import type { Pins } from "@flotilla/client/internal";
import { formatReference, tryParseReference } from "@flotilla/image/reference";
import { isOneOf } from "@flotilla/internal";
import type { PodContainer, UnitModel } from "@flotilla/units";
import { appendSection, repin, type Setting } from "@flotilla/units/internal";
import type { UnitRecord } from "../../state/records.js";
import { definitionOfUnit, fileOf } from "../../state/units/definitions.js";
import { POD_PIN, podOf } from "../../state/units/pods.js";
import { inheritHash, unitHash, withoutOrigin } from "../../state/units/unit-hash.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { referenceOf, referencesOf } from "../secrets/index.js";

const STOP_WHEN_CUT_OFF: Setting = { type: "other", key: "WhenCutOff", value: "stop" };

/** Models are cached by their file's text, and so these are too. */
const derivedFiles = new WeakMap<PodContainer, UnitRecord>();

/** Returns the file that a container gets once its pod has `podFile`. */
export function containerFile(
  container: PodContainer,
  pod: UnitModel,
  podFile: UnitRecord,
  view: ClusterView,
): UnitRecord {
  const derived = derivedFiles.getOrInsertComputed(container, () =>
    deriveFile(container, pod, podFile),
  );
  const stored = view.units.get(container.model.name.name)?.value;
  if (stored === undefined) return derived;
  if (stored.content === derived.content) return stored;
  if (podOf(stored.content)?.hash !== podFile.hash) return derived;

  // The pod has changed in place and kept its hash, so the container must keep running too.
  const content = inheritHash(derived.content, stored.content);
  return content === stored.content ? stored : { content, hash: unitHash(content) };
}

/** Renders a container's file. One pin has the pod's hash, so it is replaced whenever the pod is. */
function deriveFile(container: PodContainer, pod: UnitModel, podFile: UnitRecord): UnitRecord {
  const own = definitionOfUnit(container.model.name.name, container);
  const isFenced = pod.flotilla.whenCutOff === "stop";
  const definition = isFenced ? appendSection(own, "X-Flotilla", STOP_WHEN_CUT_OFF) : own;

  const pins = {
    ...pinsOf(container.model, definitionOfUnit(pod.name.name, podFile).pins),
    [`${POD_PIN}${pod.name.name}`]: podFile.hash,
  };
  return fileOf(repin(definition, pins));
}

/** Returns a pod's pins without those for the images and secrets of its other containers. */
function pinsOf(model: UnitModel, all: Pins): Pins {
  const image = tryParseReference(model.container?.image ?? "");
  const secrets = referencesOf(model).map(({ kind, name }) => referenceOf(kind, name));
  const isOwn = ([key]: readonly [string, string]): boolean => {
    const [kind = "", reference] = key.split(/:(.*)/s);
    if (isOneOf(kind, ["image", "architectures"])) {
      return image === undefined || reference === formatReference(image);
    }
    return !isOneOf(kind, ["secret", "config"]) || secrets.includes(key);
  };
  return Object.fromEntries(Object.entries(withoutOrigin(all)).filter(isOwn));
}
