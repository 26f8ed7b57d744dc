/** ACLs are among the extended attributes. SELinux labels belong to the machine. */
export const TAR_METADATA: readonly string[] = [
  "--numeric-owner",
  "--xattrs",
  "--xattrs-include=*",
  "--xattrs-exclude=security.selinux",
];
