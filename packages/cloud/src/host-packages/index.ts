export { INSTALL_PACKAGES_SCRIPT } from "./install-script.js";
export {
  HOST_PACKAGES,
  type HostPackage,
  hostPackageNames,
  type PackageManager,
} from "./packages.js";
