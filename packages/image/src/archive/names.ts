/** The annotation in which containerd and Docker record an image's full name. */
export const IMAGE_NAME = "io.containerd.image.name";

/** The OCI annotation for a name. Podman writes the full name; others write only the tag. */
export const REF_NAME = "org.opencontainers.image.ref.name";
