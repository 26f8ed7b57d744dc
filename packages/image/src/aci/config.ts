import { posix } from "node:path";
import type { ImageIsolation } from "@flotilla/runtime-api";
import type { ContainerConfig, ImageConfig } from "../oci/types.js";
import { readIsolators } from "./isolators.js";
import { ACI_ID_LABEL, ACI_MANIFEST_LABEL } from "./labels.js";
import {
  type AciManifest,
  type App,
  type Pair,
  parseAciManifest,
  platformLabels,
} from "./manifest.js";

/** The manifest and image ID of the ACI that an image came from. */
export interface AciOrigin {
  readonly manifest: AciManifest;
  readonly id: string;
}

/** Returns the ACI that an image was converted from or built on, if any. */
export function originOf({ Labels = {} }: ContainerConfig = {}): AciOrigin | undefined {
  const { [ACI_MANIFEST_LABEL]: manifest, [ACI_ID_LABEL]: id = "" } = Labels;
  if (manifest === undefined) return undefined;
  return { manifest: parseAciManifest(Buffer.from(manifest)), id };
}

/** Returns the restrictions of an image that came from an ACI. Throws `invalid-manifest`. */
export function isolationOf(config: ContainerConfig | undefined): ImageIsolation | undefined {
  const app = originOf(config)?.manifest.app;
  return app && readIsolators(app);
}

/** Converts a manifest to the defaults of containers. `user` is `USER:GROUP`, without paths. */
export function toContainerConfig({ manifest, id }: AciOrigin, user: string): ContainerConfig {
  const kept = { ...manifest, dependencies: [], pathWhitelist: [] };
  const Labels = { [ACI_MANIFEST_LABEL]: JSON.stringify(kept), [ACI_ID_LABEL]: id };
  const { app } = manifest;
  if (app === undefined) return { Labels };
  const environment = new Map([
    ["PATH", "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"],
    ...app.environment.map(({ name, value }) => [name, value] as const),
    ["AC_APP_NAME", acName(posix.basename(manifest.name))],
    ["container", "flotilla"],
  ]);
  const setOf = (keys: string[]) => Object.fromEntries(keys.map((key) => [key, {}]));
  return {
    User: user,
    Env: [...environment].map(([name, value]) => `${name}=${value}`),
    Cmd: app.exec,
    WorkingDir: app.workingDirectory,
    ExposedPorts: setOf(app.ports.map(({ port, protocol }) => `${port}/${protocol}`)),
    Volumes: setOf(app.mountPoints.map(({ path }) => posix.resolve("/", path))),
    Labels,
  };
}

/** Converts text to an AC Name: lower-case letters and digits, separated by dashes. */
function acName(text: string): string {
  return (text.toLowerCase().match(/[a-z0-9]+/g) ?? ["root"]).join("-");
}

/** Describes an image as a manifest. What OCI cannot express comes from the original ACI, if any. */
export function toManifest(image: ImageConfig, name: string, version: string): AciManifest {
  const original = originOf(image.config)?.manifest;
  const replaced = ["version", "os", "arch"];
  const labels = original?.labels.filter((label) => !replaced.includes(label.name)) ?? [];
  return {
    acKind: "ImageManifest",
    acVersion: "0.8.11",
    name,
    labels: [{ name: "version", value: version }, ...platformLabels(image), ...labels],
    annotations: original?.annotations ?? [],
    app: toApp(image.config ?? {}, original?.app),
    dependencies: [],
    pathWhitelist: [],
  };
}

function toApp(config: ContainerConfig, original: App | undefined): App | undefined {
  const exec = [...(config.Entrypoint ?? []), ...(config.Cmd ?? [])];
  if (exec.length === 0 && original === undefined) return undefined;
  const [user, group] = (config.User ?? "").split(":");
  const ports = Object.keys(config.ExposedPorts ?? {}).flatMap((key) => {
    const [, digits, protocol = "tcp"] = /^([1-9]\d*)(?:\/(.+))?$/.exec(key) ?? [];
    const port = Number(digits);
    if (!(port <= 65_535)) return [];
    const known = original?.ports.find((each) => each.port === port && each.protocol === protocol);
    return known ?? { name: acName(`${protocol}-${port}`), protocol, port };
  });
  const mountPoints = Object.keys(config.Volumes ?? {}).map(
    (path) =>
      original?.mountPoints.find((each) => posix.resolve("/", each.path) === path) ?? {
        name: acName(path),
        path,
      },
  );
  return {
    eventHandlers: [],
    isolators: [],
    ...original,
    exec,
    user: user || "0",
    group: group || "0",
    workingDirectory: config.WorkingDir ? posix.resolve("/", config.WorkingDir) : undefined,
    environment: (config.Env ?? []).flatMap(variableOf),
    mountPoints,
    ports,
  };
}

/** The executor sets two variables, and appc allows fewer names than OCI. */
function variableOf(assignment: string): Pair[] {
  const [, name, value = ""] = /^([A-Za-z_][\w.-]*)=(.*)$/s.exec(assignment) ?? [];
  return name === undefined || ["AC_APP_NAME", "container"].includes(name) ? [] : [{ name, value }];
}
