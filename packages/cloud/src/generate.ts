import { stringify } from "yaml";
import { isJoinToken, isLabelList } from "./config/cluster.js";
import { isSshKey } from "./config/users.js";
import { CloudError } from "./errors.js";
import { INSTALL_PACKAGES_SCRIPT } from "./host-packages/index.js";
import INSTALL_AND_JOIN from "./install-and-join.sh?raw";

const TOKEN_FILE = "/run/flotilla-join-token";

/** The options of {@link generateUserData}. */
export interface GenerateOptions {
  readonly joinToken: string;
  /** Machine labels: `KEY=VALUE,…`. */
  readonly metadata?: string | undefined;
  readonly sshKeys?: readonly string[];
  readonly image: /** An image that has Flotilla and runs `flotilla cloud-config apply` at boot. */
    | { readonly type: "flotilla" }
    /** An image with cloud-init and apt or dnf, which downloads Flotilla's archive with Node. */
    | { readonly type: "cloud-init"; readonly archiveUrl: string; readonly archiveSha256: string };
}

/** Checks all options but the token, so that a caller need not create one in vain. Throws `invalid`. */
export function checkGenerateOptions(options: Omit<GenerateOptions, "joinToken">): void {
  const { metadata = "", sshKeys = [], image } = options;
  check(isLabelList(metadata), "the metadata must be KEY=VALUE,KEY=VALUE");
  check(sshKeys.every(isSshKey), "an SSH key is not a public key; give the .pub file");
  if (image.type !== "cloud-init") return;
  check(/^https?:\/\/\S+$/.test(image.archiveUrl), "the archive's URL must be HTTP or HTTPS");
  check(/^[\da-f]{64}$/i.test(image.archiveSha256), "the archive's SHA-256 must be 64 hex digits");
}

/** Returns user data that makes a new machine join a cluster. Throws `invalid`. */
export function generateUserData(options: GenerateOptions): string {
  const { joinToken, metadata, sshKeys = [], image } = options;
  checkGenerateOptions(options);
  check(isJoinToken(joinToken), "the join token is incomplete or mistyped");
  const keys = sshKeys.length > 0 && { ssh_authorized_keys: sshKeys };
  const body =
    image.type === "flotilla"
      ? { flotilla: { join_token: joinToken, ...(metadata && { options: { metadata } }) } }
      : {
          package_update: true,
          packages: ["curl"],
          write_files: [{ path: TOKEN_FILE, permissions: "0600", content: joinToken }],
          runcmd: [
            ["sh", "-ec", INSTALL_PACKAGES_SCRIPT],
            [
              "sh",
              "-ec",
              INSTALL_AND_JOIN,
              "flotilla-install",
              image.archiveUrl,
              image.archiveSha256,
              "/usr/local",
              TOKEN_FILE,
              ...(metadata ? [`--metadata=${metadata}`] : []),
            ],
          ],
        };
  // cloud-init reads YAML 1.1, in which more words need quotes.
  return `#cloud-config\n${stringify({ ...keys, ...body }, { schema: "yaml-1.1", lineWidth: 0 })}`;
}

function check(condition: boolean, message: string): void {
  if (!condition) throw new CloudError("invalid", `cannot generate user data: ${message}`);
}
