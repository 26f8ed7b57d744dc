/** The rights of a container on the socket that it mounts. `host` is the socket of a real Docker. */
export type DockerAccess = "read" | "control" | "host";

/**
 * A right that an admin can give to a service, beyond those of its file. With `variables`, it also reads the
 * variables that the cluster stores as secrets. Neither widens the set of containers that it sees.
 */
export type DockerRight = "control" | "variables";

/** The rights that an admin has given to a Compose service. */
export interface DockerSocketGrant {
  readonly project: string;
  readonly service: string;
  readonly rights: readonly DockerRight[];
}

/** One right of a service. The service need not be deployed yet. */
export interface PostDockerSocketGrant {
  readonly project: string;
  readonly service: string;
  readonly right: DockerRight;
}

/** The meaning of a mount of `/var/run/docker.sock` in the whole cluster. */
export interface DockerSocketSettings {
  /**
   * With `auto`, a service that was first deployed beside a running Docker keeps that Docker's socket.
   * With `flotilla`, it does so only if it asks for `host`.
   */
  readonly use: "auto" | "flotilla";
}

/** A container that mounts Docker's socket. */
export interface DockerSocketUser {
  /** A unit or a template. */
  readonly unit: string;
  /** Its Compose service. */
  readonly service?: string;
  /** The project of that service. */
  readonly project?: string;
  readonly access: DockerAccess;
  /** The rights that an admin has given to its service. `access` includes their effect. */
  readonly granted?: readonly DockerRight[];
  /** The containers that it sees, unless its access is `host`. */
  readonly scope: "cluster" | "machine" | "project";
  /** Its file names the access. */
  readonly isExplicit: boolean;
  /** The names of the machines on which a global service has `host` instead. */
  readonly hostOn?: readonly string[];
}

/** The cluster's setting, and the units that it has. */
export interface DockerSocketInfo extends DockerSocketSettings {
  readonly users: readonly DockerSocketUser[];
  readonly grants: readonly DockerSocketGrant[];
  /** For a limited caller: each kind of service of other projects that sees its containers, or has `variables` ahead of its deployment. */
  readonly otherReaders?: readonly {
    /** It has the right `variables`. */
    readonly isGranted: boolean;
    /** Its image is that of nginx-proxy or docker-gen. */
    readonly isProxy: boolean;
  }[];
}

/** Files that are about to be deployed. */
export interface PostDockerSocketPlan {
  readonly units: readonly { readonly name: string; readonly content: string }[];
  /** They belong to a copy of a project. */
  readonly isCopy?: boolean;
}

/** Routes for the Docker socket that containers mount. */
export interface DockerSocketRoutes {
  /** Returns the setting, and the units that mount the socket. */
  "GET /flotilla/v1/docker-socket": { role: "read"; gives: DockerSocketInfo };
  /** Changes the setting. It applies to each container from its next start. */
  "PUT /flotilla/v1/docker-socket": { role: "admin"; takes: DockerSocketSettings; gives: null };
  /** Gives a right to a service. It applies at once, and lasts until it is revoked or the project is removed. */
  "POST /flotilla/v1/docker-socket/grant": {
    role: "admin";
    takes: PostDockerSocketGrant;
    gives: null;
  };
  /** Takes a granted right away. The service keeps the access that its file gives it. */
  "POST /flotilla/v1/docker-socket/revoke": {
    role: "admin";
    takes: PostDockerSocketGrant;
    gives: null;
  };
  /** Returns the access that these files would get. It changes nothing. */
  "POST /flotilla/v1/docker-socket/plan": {
    role: "read";
    takes: PostDockerSocketPlan;
    gives: DockerSocketUser[];
  };
}

/** The settings of a service that Docker's API shows, and that its unit does not keep. */
export interface DeclaredHostConfig {
  /** The entries of `volumes_from`, each `SERVICE` or `SERVICE:MODE`. */
  readonly volumesFrom?: readonly string[];
  /** Its restart policy is `unless-stopped`, which has the same unit as `always`. */
  readonly unlessStopped?: boolean;
}
