import { pollWith } from "./services.mjs";

export default pollWith({});
