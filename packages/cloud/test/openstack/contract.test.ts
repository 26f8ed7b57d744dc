import { describeProviderContract } from "../provider-contract.js";
import { startCloud } from "./support.js";

describeProviderContract("OpenStack", startCloud);
