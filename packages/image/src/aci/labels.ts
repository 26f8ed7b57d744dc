/** The label in which an image that came from an ACI keeps that ACI's manifest. */
export const ACI_MANIFEST_LABEL = "flotilla.aci.manifest";

/** The label that holds that ACI's image ID. */
export const ACI_ID_LABEL = "flotilla.aci.id";
