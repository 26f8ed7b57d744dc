import type { Pins } from "@flotilla/internal/compose";
import type { ContainerShare } from "../container/types.js";
import type { PortMapping } from "../quadlet/types.js";

/**
 * The definition of a project's unit. Copies, rollbacks and updates transform it, and its text is
 * rendered last. It is immutable. Values keep their specifiers, so a percent sign is `%%`.
 */
export interface UnitDefinition {
  readonly name: string;
  /** In order. A pod's definition also has the sections of its containers. */
  readonly sections: readonly DefinitionSection[];
  readonly pins: Pins;
  /** The deployment that has recreated its containers although no setting changed. */
  readonly recreatedBy?: string;
  /** The text of the pins, if the release that stored them wrote them differently. */
  readonly writtenPins?: string;
}

/** The place of a setting. */
export interface SettingPlace {
  /** The section's name. It is empty for the comments at the top of a file. */
  readonly section: string;
  /** The file of the pod's container that has the section, such as `web@.container`. */
  readonly container?: string | undefined;
}

/** A section and its lines. */
export interface DefinitionSection extends SettingPlace {
  /** The header as it was submitted, if it would be rendered differently. */
  readonly written?: string;
  readonly entries: readonly DefinitionEntry[];
}

/** A setting, or else a comment or an empty line. */
export interface DefinitionEntry {
  readonly setting?: Setting;
  /** The lines as they were submitted, if they would be rendered differently. */
  readonly written?: string;
}

/** One assignment. Only those that project code changes have fields of their own. */
export type Setting =
  | DescriptionSetting
  | MountSetting
  | ShareSetting
  | ConfigSetting
  | UploadSetting
  | NetworkSetting
  | PortSetting
  | RouteSetting
  | PolicySetting
  | OtherSetting;

/** An option of a setting: `NAME=VALUE`, or a flag such as `ro`. */
export interface SettingOption {
  readonly name: string;
  readonly value?: string;
}

/** Description=, and the `container_name` of a Compose service. */
export interface DescriptionSetting {
  readonly type: "description";
  readonly text: string;
  readonly containerName?: string;
}

/** Volume=, or a Mount= with one mount. */
export interface MountSetting {
  readonly type: "mount";
  readonly key: "Volume" | "Mount";
  /** `volume`, `bind`, or another type of Mount=. */
  readonly kind: string;
  /** A volume's name or a path. An anonymous volume has none. */
  readonly source?: string;
  readonly destination: string;
  readonly options: readonly SettingOption[];
}

/** Share= in [X-Compose]. */
export interface ShareSetting {
  readonly type: "share";
  readonly share: ContainerShare;
}

/** A Config= with one config file. */
export interface ConfigSetting {
  readonly type: "config";
  readonly name: string;
  readonly options: readonly SettingOption[];
}

/** A command that unpacks or releases one uploaded directory. */
export interface UploadSetting {
  readonly type: "upload";
  readonly key: string;
  readonly command: string;
  readonly directory: string;
  /** The credentials that hold the parts of the archive. */
  readonly parts: readonly string[];
}

/** Network=. */
export interface NetworkSetting {
  readonly type: "network";
  /** A network, `host` or `none`. */
  readonly name: string;
  readonly options: readonly SettingOption[];
}

/** PublishPort=. */
export interface PortSetting {
  readonly type: "port";
  readonly mapping: PortMapping;
}

/** Ingress=. */
export interface RouteSetting {
  readonly type: "route";
  readonly host: string;
  /** Empty, or a path with its leading slash. */
  readonly path: string;
  /** A redirect has none. */
  readonly port?: string;
  readonly options: readonly SettingOption[];
}

/** VolumePolicy=. */
export interface PolicySetting {
  readonly type: "policy";
  /** A volume's name or a path. */
  readonly source: string;
  readonly options: readonly SettingOption[];
}

/** Any other assignment. Also one of the keys above, if its value is empty or does not fit the fields. */
export interface OtherSetting {
  readonly type: "other";
  readonly key: string;
  readonly value: string;
}
