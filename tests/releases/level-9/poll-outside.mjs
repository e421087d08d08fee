import { pollWith } from "./services.mjs";

// A service that may use files runs outside the realm.
export default pollWith({ allow: ["files"] });
