import type {
  BuildSettings,
  ContainerSettings,
  KubeSettings,
  NetworkSettings,
  QuadletSections,
  QuadletType,
  VolumeSettings,
} from "./types.js";

/** A problem with a combination of settings. It is reported at the first of `keys`. */
export interface SettingsProblem {
  readonly keys: readonly string[];
  readonly message: string;
  readonly hint: string;
  /** "conflicting-settings" by default. */
  readonly code?: string;
  /** Podman accepts the file, though the service may fail later. */
  readonly isWarning?: true;
}

/** A complaint, or a falsy value if the check passes. */
type Finding = SettingsProblem | "" | false | undefined;

type Checks = {
  readonly [Type in QuadletType]: (
    own: QuadletSections[Type],
    service: Readonly<Record<string, unknown>>,
  ) => readonly Finding[];
};

/** The checks that Quadlet applies to a whole file, by file type. */
const CHECKS: Checks = {
  container: checkContainer,
  pod: (own) => [checkMaps(own, ["manual", "auto", "keep-id"])],
  volume: checkVolume,
  network: checkNetwork,
  image: (own) => [lacks(own.Image, "Image"), checkName(own, "Image")],
  kube: (own, service) => [...checkKube(own), ...checkService(service)],
  build: checkBuild,
  artifact: (own) => [lacks(own.Artifact, "Artifact")],
};

/** Checks a file's own section together with its [Service] section. */
export function checkSettings<Type extends QuadletType>(
  type: Type,
  own: QuadletSections[Type],
  service: Readonly<Record<string, unknown>>,
): readonly SettingsProblem[] {
  return [...CHECKS[type](own, service), ...checkOwner(service)].filter(
    (one): one is SettingsProblem => typeof one === "object",
  );
}

function lacks(value: unknown, ...keys: readonly string[]): Finding {
  const names = keys.map((key) => `${key}=`).join(" or ");
  return (
    (value === undefined || value === "" || (Array.isArray(value) && value.length === 0)) && {
      code: "missing-setting",
      keys,
      message: `${names} is missing.`,
      hint: `Add ${keys[0]}=.`,
    }
  );
}

function conflict(first: string, second: string): SettingsProblem {
  const message = `${first}= and ${second}= cannot be combined.`;
  return { keys: [second, first], message, hint: "Keep one of them." };
}

function checkContainer(
  own: ContainerSettings,
  service: Readonly<Record<string, unknown>>,
): readonly Finding[] {
  const { Image, Rootfs, Pod, AutoUpdate } = own;
  return [
    lacks(Image || Rootfs, "Image", "Rootfs"),
    Image && Rootfs && conflict("Image", "Rootfs"),
    checkName(own, "Image"),
    own.Group &&
      !own.User && {
        keys: ["Group"],
        message: "Group= needs a User=.",
        hint: "Add User=, even if it is the image's own.",
      },
    own.ReloadSignal && own.ReloadCmd?.[0] && conflict("ReloadCmd", "ReloadSignal"),
    Pod &&
      !Pod.endsWith(".pod") && {
        keys: ["Pod"],
        message: `${Pod} is not a .pod file.`,
        hint: "Name the quadlet file of the pod, as in web.pod.",
      },
    AutoUpdate === "registry" &&
      Image &&
      !isWhole(Image) && {
        keys: ["AutoUpdate"],
        message: "AutoUpdate=registry needs a fully qualified image name.",
        hint: `Write it with its registry, as in ${qualifiedImageName(Image)}.`,
        isWarning: true,
      },
    checkMaps(own, ["manual", "auto", "keep-id"]),
    checkMounts(own),
    ...checkService(service),
  ];
}

const SOURCED: ReadonlySet<string> = new Set(["artifact", "bind", "glob", "image"]);

/** Most mount types require a source. */
function checkMounts({ Mount = [] }: ContainerSettings): Finding {
  const bare = Mount.find(({ type, source }) => SOURCED.has(type) && source === undefined);
  return (
    bare && {
      keys: ["Mount"],
      message: `A mount of type ${bare.type} needs a source.`,
      hint: "Add source= to it.",
    }
  );
}

const REMAPS = ["RemapUsers", "RemapUid", "RemapGid"];
const MAPS = ["UserNS", "UIDMap", "GIDMap", "SubUIDMap", "SubGIDMap"];

/** The deprecated Remap…= keys conflict with UserNS= and the ID mapping keys. */
function checkMaps(own: object, allowed: readonly string[]): Finding {
  const settings = own as Readonly<Record<string, unknown>>;
  const old = REMAPS.find((key) => settings[key]);
  const now = MAPS.find((key) => settings[key]);
  if (old !== undefined && now !== undefined) return conflict(now, old);
  const mode = settings["RemapUsers"];
  return (
    typeof mode === "string" &&
    !allowed.includes(mode) && {
      keys: ["RemapUsers"],
      message: `RemapUsers=${mode} is not supported here.`,
      hint: "Use UserNS=, as in UserNS=keep-id.",
    }
  );
}

/** Podman supports only some values of Type= and KillMode=. */
function checkService({ Type, KillMode }: Readonly<Record<string, unknown>>): readonly Finding[] {
  return [
    Type !== undefined &&
      Type !== "notify" &&
      Type !== "oneshot" && {
        keys: ["Service.Type"],
        message: `Type=${Type} is not supported by Podman.`,
        hint: "Use notify, which is the default, or oneshot.",
      },
    KillMode !== undefined &&
      KillMode !== "mixed" &&
      KillMode !== "control-group" && {
        keys: ["Service.KillMode"],
        message: `KillMode=${KillMode} is not supported by Podman.`,
        hint: "Use mixed, which is the default, or control-group.",
      },
  ];
}

/** Warns about [Service] keys that would change the user that Podman itself runs as. */
function checkOwner(service: Readonly<Record<string, unknown>>): readonly SettingsProblem[] {
  return ["User", "Group", "DynamicUser"]
    .filter((key) => key in service)
    .map((key) => ({
      code: "wrong-section",
      keys: [`Service.${key}`],
      isWarning: true,
      message: `${key}= in [Service] is not supported by quadlet.`,
      hint: "Use User= or UserNS= in [Container], or move the file to the user's Quadlet directory.",
    }));
}

/**
 * Whether an image name is fully qualified or names a Quadlet file. Otherwise Podman has to guess
 * the registry.
 */
function isWhole(image: string): boolean {
  if (/\.(image|build)$/.test(image) || /%[A-Za-z]/.test(image)) return true;
  const [registry = "", ...path] = image.split("/");
  return path.length > 0 && (/[.:]/.test(registry) || registry === "localhost");
}

function qualifiedImageName(image: string): string {
  return `docker.io/${image.includes("/") ? "" : "library/"}${image}`;
}

function checkName<Key extends string>(own: { readonly [K in Key]?: string }, key: Key): Finding {
  const image = own[key];
  return (
    image &&
    !isWhole(image) &&
    !/^(?:sha256:)?[0-9a-f]{12,64}$/.test(image) && {
      code: "short-image-name",
      keys: [key],
      isWarning: true,
      message: `${image} is a short name without an image registry.`,
      hint: `Write it in full, as in ${qualifiedImageName(image)}.`,
    }
  );
}

function checkVolume(own: VolumeSettings): readonly Finding[] {
  if (own.Driver === "image") return [lacks(own.Image, "Image")];
  return (["Type", "Options"] as const).map(
    (key) =>
      own[key] &&
      !own.Device && {
        keys: [key],
        message: `${key}= needs a Device=.`,
        hint: "Add Device=, also for a tmpfs.",
      },
  );
}

function checkNetwork(own: NetworkSettings): readonly Finding[] {
  const subnets = own.Subnet?.length ?? 0;
  return (["Gateway", "IPRange"] as const).map(
    (key) =>
      (own[key]?.length ?? 0) > subnets && {
        keys: [key],
        message: `There are more ${key}= than Subnet=.`,
        hint: `Add the Subnet= that ${key}= belongs to.`,
      },
  );
}

function checkKube(own: KubeSettings): readonly Finding[] {
  return [
    lacks(own.Yaml, "Yaml"),
    checkMaps(own, ["auto", "keep-id"]),
    own.SetWorkingDirectory === "yaml" &&
      (own.Yaml?.length ?? 0) > 1 && {
        keys: ["SetWorkingDirectory"],
        message: "There are several Yaml= files.",
        hint: "Use SetWorkingDirectory=unit, or one Yaml=.",
      },
  ];
}

function checkBuild(
  own: BuildSettings,
  service: Readonly<Record<string, unknown>>,
): readonly Finding[] {
  const { File, SetWorkingDirectory } = own;
  const folder = SetWorkingDirectory || service["WorkingDirectory"];
  const isPlaced = File !== undefined && /^(\/|%[A-Za-z]|https?:\/\/|git:\/\/)/.test(File);
  return [
    lacks(own.ImageTag, "ImageTag"),
    lacks(File || folder, "File", "SetWorkingDirectory"),
    File &&
      !isPlaced &&
      !folder && {
        keys: ["File"],
        message: `${File} is a relative path, and no working directory is set.`,
        hint: "Add SetWorkingDirectory=unit to use this file's directory.",
      },
  ];
}
