// A one-off container of a deployed service.

/** The ways in which a one-off container differs from its service. */
export interface PostOneOff {
  readonly service: string;
  readonly command?: readonly string[];
  /** With this, the container does not get the service's command. */
  readonly entrypoint?: readonly string[];
  /** The name of a secret with a JSON object. Its variables override the service's. */
  readonly variables?: string;
  readonly user?: string;
  readonly workingDirectory?: string;
  readonly labels?: Readonly<Record<string, string>>;
  readonly capAdd?: readonly string[];
  readonly capDrop?: readonly string[];
  /** Ports to publish, as `[[IP:]HOST:]PORT[/PROTOCOL]`. */
  readonly publish?: readonly string[];
  /** It also publishes the service's ports. */
  readonly servicePorts?: boolean;
  /** It answers to the service's names on its networks. */
  readonly useAliases?: boolean;
  /** Further mounts, as `SOURCE:TARGET[:OPTIONS]`. */
  readonly volumes?: readonly string[];
  /** The targets of the service's mounts that it does not get. */
  readonly unmounted?: readonly string[];
  /** The ID of the machine that must run it. Default: that of the service's data. */
  readonly machine?: string;
  /** It writes to copies of local paths, which the client copies back. */
  readonly hasCopies?: boolean;
}

/** A one-off container, ready for `POST /flotilla/v1/run`. */
export interface OneOffUnit {
  /** Its unit file, which pins the deployed image and secrets. */
  readonly content: string;
  readonly image: string;
  /** The ID of the machine that it must run on, if there is one. */
  readonly machine?: string;
  /** The paths in the container at which its service has mounts. */
  readonly mountTargets: readonly string[];
  /** The services that must run first. It waits for an `isAwaited` one to be healthy or complete. */
  readonly dependencies: readonly { readonly service: string; readonly isAwaited: boolean }[];
}
