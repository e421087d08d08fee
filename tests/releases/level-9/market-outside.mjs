import { marketWith } from "./services.mjs";

// A service that may use files runs outside the realm.
export default marketWith({ allow: ["files"] });
