import type { CheckpointInfo } from "./checkpoints.js";
import type { Acceptance } from "./consequences.js";
import type { CopyInfo } from "./copies.js";
import type { ImageVersion } from "./deployments/images.js";
import type { ServiceRefusal } from "./deployments/progress.js";
import type { ProjectSource, SourceInfo, SourceQuery } from "./sources.js";
import type { Warning } from "./warnings.js";

/** The kinds of resources that a project can own. */
export const PROJECT_RESOURCE_KINDS = [
  "unit",
  "volume",
  "secret",
  "config",
  "network",
  "image",
  "host",
] as const;

export type ProjectResourceKind = (typeof PROJECT_RESOURCE_KINDS)[number];

/**
 * Names by kind. A unit is named without its instance and type (`shop-web`), and an image without
 * its tag (`localhost/shop-web`).
 */
export type ProjectResources = { readonly [K in ProjectResourceKind]?: readonly string[] };

/** The resources that a project may use although it does not own them. */
export interface ProjectGrants {
  /** Host names for ingress. `*.example.com` covers every name below `example.com`. */
  readonly hosts: readonly string[];
  /** Published ports of the machines, such as `8080/tcp` or `9000-9099/udp`. */
  readonly ports: readonly string[];
  readonly volumes: readonly string[];
  readonly secrets: readonly string[];
  readonly configs: readonly string[];
  readonly networks: readonly string[];
  /** Image names without a tag. */
  readonly images: readonly string[];
  /** The projects whose data it may copy. */
  readonly copies?: readonly string[];
  /** The projects whose images it may deploy. */
  readonly imagesFrom?: readonly string[];
}

/** Limits on the sum of a project's containers. An absent one is unlimited. */
export interface ProjectLimits {
  /** In thousandths of a CPU. */
  readonly cpu?: number;
  /** In bytes. */
  readonly memory?: number;
}

/** A project. */
export interface ProjectInfo {
  readonly name: string;
  /** Milliseconds since the epoch. */
  readonly createdAt: number;
  /** The deployed services, sorted by name. */
  readonly services: readonly string[];
  /** The number of the newest revision, if there is one. */
  readonly revision?: number;
  readonly grants: ProjectGrants;
  readonly limits: ProjectLimits;
  /** Present if it is a copy of another project. */
  readonly copy?: CopyInfo;
  /** It was deployed from a folder of units. Each unit is one of its services. */
  readonly isFolder?: boolean;
  /** Absent if the client that deployed it sent no source. */
  readonly source?: SourceInfo;
}

/** A project and the resources that it owns. */
export interface ProjectDetail extends ProjectInfo {
  readonly owns: ProjectResources;
  /** The names in `owns` that no resource has at present, as `KIND/NAME`. */
  readonly reserved?: readonly string[];
  /** The projects that own granted resources, by `KIND/NAME`. */
  readonly grantOwners?: Readonly<Record<string, string>>;
  /** Absent if no unit of a limited caller names anything that the project may no longer use. */
  readonly revoked?: readonly RevokedUse[];
}

/** A resource that a project may no longer use, and the units that still name it. */
export interface RevokedUse {
  readonly kind: "host" | "port" | "volume" | "secret" | "config" | "network" | "image";
  readonly name: string;
  readonly units: readonly string[];
  /** The cluster stops the units. Otherwise they keep the version that they have. */
  readonly stops: boolean;
}

/** Changes a project's grants and limits. */
export interface PostProjectGrants {
  readonly grant?: Partial<ProjectGrants>;
  readonly revoke?: Partial<ProjectGrants>;
  /** `null` removes a limit. */
  readonly limits?: { readonly cpu?: number | null; readonly memory?: number | null };
}

/** Announces a deployment. */
export interface PostDeployment {
  /** The resources that the project defines. It takes those that are free and in its name space. */
  readonly defines?: ProjectResources;
  /** The resources that the project only uses. They are not adopted. */
  readonly external?: ProjectResources;
}

/** A service as a revision has it. */
export interface RevisionService {
  readonly service: string;
  /** The image's name, as the unit has it. */
  readonly image?: string;
  readonly digest?: string;
  /** Present if the query asks for `versions`, and a machine has the image. */
  readonly version?: ImageVersion;
  /** Absent for a global service. */
  readonly replicas?: number;
}

/** Where a revision comes from, as its client has stated. The cluster verifies none of it. */
export interface Provenance {
  /** The ID of a commit: 7 to 64 hexadecimal digits. */
  readonly commit?: string;
  /** The project's directory had changes that the commit lacks. */
  readonly isDirty?: boolean;
  /** One line of at most 200 characters, without control characters. */
  readonly message?: string;
}

/** All services of a project as an `up` or a rollback has asked for them, and what became of that. */
export interface ProjectRevision {
  readonly revision: number;
  /** Milliseconds since the epoch. */
  readonly at: number;
  /** The authenticated caller. Absent if the cause is `found`. */
  readonly author?: string;
  /** `up`, `rollback`, or `found` for units that were written without a deployment. */
  readonly cause: string;
  /** The revision that a rollback restored. */
  readonly restores?: number;
  /** A rollback has the commit of the revision that it restored. */
  readonly provenance?: Provenance;
  readonly services: readonly RevisionService[];
  /** The services that differ from the previous revision, including removed ones. */
  readonly changed: readonly string[];
  /** The rollback also restored the data. */
  readonly withData?: boolean;
  /** The volumes and host paths that a rollback with data has left as they were. */
  readonly notRestored?: readonly string[];
  /** Present if its deployment did not succeed. */
  readonly outcome?: "failed" | "cancelled";
  /** Its deployment did not succeed, and has left no change. The project continues the revision before. */
  readonly isVoid?: boolean;
  /** Those of `changed` that were reverted then, or that it did not reach. */
  readonly reverted?: readonly string[];
  /** The services whose version is not known to work, for example because it was only created. */
  readonly unconfirmed?: readonly string[];
  /**
   * The services whose version has failed soon after its start, or comes only from a deployment
   * that did not succeed. A rollback without a number deploys no bad or unconfirmed version.
   */
  readonly bad?: readonly string[];
  /** The services that refused clients while it was deployed. */
  readonly refusals?: readonly ServiceRefusal[];
  /** Present if the data that it ended with is kept. */
  readonly checkpoint?: CheckpointInfo;
}

/** Options for listing revisions. */
export interface RevisionsQuery {
  /** Leaves out each checkpoint's `problem`, for which machines may have to measure their data. */
  readonly brief?: boolean;
  /** Adds the `version` of each service's image. */
  readonly versions?: boolean;
}

/** The file of a template, a global unit or a timer in a revision. */
export interface RevisionFile {
  readonly unit: string;
  /** A pod's file has the service of its owner. */
  readonly service: string;
  /** It has its pins. */
  readonly content: string;
}

/** Selects two revisions to compare. */
export interface ChangesQuery {
  /** Default: the revision before `to`, or an empty project if that is not kept. */
  readonly from?: number;
  /** Default: the newest. */
  readonly to?: number;
}

/**
 * A setting that differs between two revisions. Credentials are replaced by `[hidden]`, and so is each value
 * that the role `read` does not see in a unit's file, for that role.
 */
export interface SettingChange {
  /** A key of the unit file, or such as `Environment NAME`, `Image digest` or `Replicas`. */
  readonly key: string;
  /** The values that only the one revision has. */
  readonly before: readonly string[];
  readonly after: readonly string[];
}

/** A service that differs between two revisions. */
export interface ServiceChange {
  readonly service: string;
  readonly change: "added" | "removed" | "changed";
  readonly settings: readonly SettingChange[];
}

/** The difference between two revisions. */
export interface RevisionChanges {
  /** 0 stands for an empty project. */
  readonly from: number;
  readonly to: number;
  readonly services: readonly ServiceChange[];
}

/** Selects the revision to restore. */
export interface PostProjectRollback extends Acceptance {
  /** Default: the newest revision that differs from the deployed state. */
  readonly revision?: number;
}

/** A rollback that the cluster has accepted. It continues without the caller. */
export interface ProjectRollback {
  /** The revision that is restored. */
  readonly restores: number;
  /** The new revision. Absent if the project already had that state. */
  readonly revision?: number;
  /** The templates and units whose rollouts have started. */
  readonly rollouts: readonly string[];
  /** The units that were created or destroyed. */
  readonly created: readonly string[];
  readonly destroyed: readonly string[];
}

/** The units of a deployment. */
export interface PostProjectCheck {
  readonly units: readonly {
    readonly name: string;
    readonly content: string;
    /** The number of instances that a template is to have. */
    readonly instances?: number;
  }[];
}

/** A line of a unit file that a caller limited to a project may not use. */
export interface ProjectRefusal {
  /** The submitted unit. */
  readonly unit?: string;
  /** Its file, or that of one of its pod's containers. */
  readonly file: string;
  /** Counts from 1. */
  readonly line: number;
  /** Such as `Volume=` or `[Socket]`. */
  readonly key: string;
  /** Absent if the problem is not in one line's value. */
  readonly value?: string;
  readonly reason: string;
  readonly hint: string;
}

/** The verdict on a deployment. */
export interface ProjectCheck {
  /** The caller is limited to the project. Otherwise nothing is refused. */
  readonly limited: boolean;
  readonly refusals: readonly ProjectRefusal[];
}

/** Routes for projects. */
export interface ProjectRoutes {
  /** Lists the projects, sorted by name. Folders of units are among them only with `folders`. */
  "GET /flotilla/v1/projects": {
    role: "read";
    query: { readonly folders?: boolean };
    gives: ProjectInfo[];
  };
  /** Returns a project and the resources that it owns. */
  "GET /flotilla/v1/projects/:name": { role: "read"; gives: ProjectDetail };
  /** Creates a project, unless it exists. */
  "PUT /flotilla/v1/projects/:name": { role: "admin"; gives: ProjectDetail };
  /** Removes a project with its grants, revisions and `read` credentials; 409 if it has units. Volumes and secrets stay. */
  "DELETE /flotilla/v1/projects/:name": { role: "admin"; gives: null };
  /** Changes a project's grants and limits. Units that use a revoked volume, network, port or host name are stopped. */
  "POST /flotilla/v1/projects/:name/grants": {
    role: "admin";
    takes: PostProjectGrants;
    gives: ProjectDetail;
  };
  /** Checks a project's resources against their owners; 409 if another project has the same name. */
  "POST /flotilla/v1/projects/:name/resources/check": {
    role: "deploy";
    takes: PostDeployment;
    gives: { warnings: Warning[] };
  };
  /** Gives a project the free resources that it defines, without a deployment; 409 as for the check. */
  "POST /flotilla/v1/projects/:name/resources": {
    role: "deploy";
    takes: PostDeployment;
    gives: null;
  };
  /** Lists the lines of unit files that the caller may not deploy. It changes nothing. */
  "POST /flotilla/v1/projects/:name/check": {
    role: "deploy";
    takes: PostProjectCheck;
    gives: ProjectCheck;
  };
  /** Lists the kept revisions, oldest first. */
  "GET /flotilla/v1/projects/:name/revisions": {
    role: "read";
    query: RevisionsQuery;
    gives: ProjectRevision[];
  };
  /** Returns the unit files that a rollback to a revision deploys. */
  "GET /flotilla/v1/projects/:name/revisions/:revision/files": {
    role: "deploy";
    gives: RevisionFile[];
  };
  /** Returns the files that a project was deployed from, with those of its secrets; 404 if it has none. */
  "GET /flotilla/v1/projects/:name/source": {
    role: "admin";
    query: SourceQuery;
    gives: ProjectSource;
  };
  /** Compares two kept revisions, without the values of secrets. */
  "GET /flotilla/v1/projects/:name/changes": {
    role: "read";
    query: ChangesQuery;
    gives: RevisionChanges;
  };
  /** Restores all services of a revision. Volumes are not changed. */
  "POST /flotilla/v1/projects/:name/rollback": {
    role: "deploy";
    takes: PostProjectRollback;
    gives: ProjectRollback;
  };
  /** Deletes the checkpoint of a revision. Machines that are down delete their parts when they return. */
  "DELETE /flotilla/v1/projects/:name/checkpoints/:revision": { role: "deploy"; gives: null };
}
